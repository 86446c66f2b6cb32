"use strict";
// A flight is one copy of a message, from its sending to whatever became of it. The copies of a duplicated message
// share their ID and their start. They differ in two events: end is their arrival or loss, and hold their holding back.
raftcheck.flights = (() => {
  const { seconds, span } = raftcheck.format;
  const minLate = 0.05; // seconds that a message must take to count as late
  const lateFactor = 4; // and how many times as long as the median

  // of returns the flights of a run's events, in the order of their starts.
  function of(events) {
    const messages = new Map(); // by ID
    for (const e of events) {
      if (!e.datagram) continue;
      if (e.kind === "send") messages.set(e.datagram, { send: e, copies: [] });
      else if (messages.has(e.datagram)) addToCopy(messages.get(e.datagram).copies, e); // Its start may be omitted.
    }
    const all = [...messages.values()].flatMap(flightsOfMessage).sort((a, b) => a.t0 - b.t0);
    markLate(all);
    return all;
  }

  // addToCopy gives an event to the copy that it is about. Copies leave a hold in the order in which they entered it.
  function addToCopy(copies, e) {
    const waiting = copies.find((copy) => !copy.end);
    if (e.kind === "held") copies.push({ hold: e });
    else if (waiting) waiting.end = e;
    else copies.push({ end: e });
  }

  function flightsOfMessage({ send, copies }) {
    return (copies.length > 0 ? copies : [{}]).map(({ end, hold }, i, all) => ({
      from: send.from,
      to: send.to,
      t0: send.t,
      t1: (end ?? hold ?? send).t,
      how: (end ?? hold)?.kind ?? "open",
      end,
      hold,
      method: send.text || "",
      kind: send.raft?.kind,
      reply: !!send.reply,
      size: send.size || 0,
      name: nameOf(send),
      content: send.content || "",
      id: send.datagram,
      copy: i + 1,
      copies: all.length,
      group: send.reply ? "replies" : "requests",
    }));
  }

  // nameOf returns the label of a message. The method says less than the content, and may be the same for all kinds.
  const nameOf = ({ short, text = "", reply }) => short || text.replace(/^\S*\./, "") + (reply ? " reply" : "");

  // markLate marks what took much longer than usual.
  function markLate(all) {
    const took = all
      .filter((flight) => flight.how === "deliver")
      .map((flight) => flight.t1 - flight.t0)
      .sort((a, b) => a - b);
    const limit = Math.max(minLate, lateFactor * (took[took.length >> 1] || 0));
    for (const flight of all) flight.late = flight.how === "deliver" && flight.t1 - flight.t0 > limit;
  }

  // isSame reports whether two events of messages are the same one. The first may be undefined.
  const isSame = (a, b) => a?.at === b.at && a.kind === b.kind && a.datagram === b.datagram;

  // ofEvent returns the copy that an event is about. For a sending, that is the first copy.
  function ofEvent(flights, e) {
    const copies = flights.filter(({ id }) => id === e.datagram);
    return copies.find(({ end, hold }) => isSame(end, e) || isSame(hold, e)) ?? copies[0];
  }

  // describe says in lines what became of a copy.
  function describe(flight, noun) {
    const kind = flight.kind ?? flight.method;
    const delivery = {
      deliver: `arrived at ${seconds(flight.t1)}, ${span(flight.t1 - flight.t0)} later`,
      lost: "lost in transit",
      cut: `dropped by a partition at ${seconds(flight.t1)}`,
      down: `found ${noun} ${flight.to} down at ${seconds(flight.t1)}`,
      held: `held back since ${seconds(flight.t1)}`,
      open: "still in flight at the end",
    }[flight.how];
    const lines = [`sent at ${seconds(flight.t0)}, ${delivery}`];
    if (flight.late) lines.push("late: much slower than most");
    if (flight.copies > 1) lines.push(`duplicated: this is copy ${flight.copy} of ${flight.copies}`);
    if (flight.hold && flight.end) lines.push(`was held back from ${seconds(flight.hold.t)}`);
    lines.push(`${kind}, ${flight.size} bytes, message ${flight.id}`);
    return lines;
  }

  // lackContents reports whether a run was saved without the contents of its messages.
  const lackContents = ({ events }) => events.some((e) => e.size > 0) && !events.some((e) => e.content);

  return { of, ofEvent, isSame, nameOf, describe, lackContents };
})();
