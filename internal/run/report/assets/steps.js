"use strict";
// A step is what can be selected: one of model.steps, or else a fact, a moment of a role or a cut, or just a time. Its
// key names it in the address of the page.
raftcheck.steps = (() => {
  const { resolution } = raftcheck.axis;
  const { isSame } = raftcheck.flights;

  // ofItem returns the step for an item of the timeline, which was clicked at a time.
  function ofItem(model, { flight, message, operation, fault, mark, fact, role, cut, replica }, at) {
    const find = (isIt) => model.steps.find(isIt);
    if (role) return ofRole(model, replica, at, role);
    if (cut) return ofCut(replica, at, cut);
    if (fact) return ofFact(model, factsOf(model).indexOf(fact));
    if (message) return find(({ event }) => isSame(event, message)) ?? ofTime(model, message.t);
    if (flight?.copies > 1) return find(({ event }) => event === (flight.end ?? flight.hold)); // All share one sending.
    if (flight) return find(({ event }) => event?.datagram === flight.id && event.kind === "send");
    if (operation) return find((step) => step.operation === operation);
    return find((step) => (mark ? step.event === mark : step.fault === fault));
  }

  const extra = (key, t, lane, text) => ({ key: key.join(), t, lane, who: lane < 0 ? "" : String(lane), text });
  const bandAt = (bands, t) => bands?.findLast(({ t0 }) => t0 <= t);
  const within = ({ t0, t1 }, t) => Math.max(t0, Math.min(t, t1)); // A band may be drawn wider than it is.
  const factsOf = ({ moment }) => [...(moment?.facts ?? []), ...(moment?.path ?? [])];

  function ofRole(model, replica, at, band = bandAt(model.roles[replica], at)) {
    if (!band) return undefined;
    const t = within(band, at);
    const text = model.showsRoles ? `in term ${band.term}` : band.role;
    return { ...extra(["role", replica, t], t, replica, text), since: band.t0 };
  }

  function ofCut(replica, at, band) {
    if (!band) return undefined;
    const t = within(band, at);
    return { ...extra(["cut", replica, t], t, -1, band.text), who: "fault", since: band.t0 };
  }

  function ofFact(model, i) {
    const fact = factsOf(model)[i];
    if (!fact) return undefined;
    const step = extra(["fact", i], fact.t, fact.replica, fact.text);
    return model.moment.path.includes(fact) ? { ...step, who: "" } : step; // A step of the path is a whole sentence.
  }

  // ofTime returns the step at a time that was rounded for people. Of several, it prefers the event that a text is
  // about, if that is known, and then those that a diagnosis names.
  function ofTime(model, t, about) {
    const near = model.steps.filter((step) => Math.abs(step.t - t) <= resolution);
    const preferences = [
      ({ event }) => about && isSame(event, about),
      ({ event }) => model.wrong?.messages.some((message) => isSame(event, message)),
      ({ fault }) => fault?.needed,
      ({ fault }) => fault,
      ({ operation }) => operation?.bad,
      () => true,
    ];
    const step = preferences.map((isPreferred) => near.find(isPreferred)).find(Boolean);
    return step ?? extra(["time", t], t, -1, "No event has this time");
  }

  // ofKey returns the step with a key. The key comes from the address, so it may name none.
  function ofKey(model, key) {
    const [kind, ...rest] = key.split(",");
    const [a, b] = rest.map(Number);
    switch (kind) {
      case "event":
        return model.steps[a];
      case "role":
        return ofRole(model, a, b);
      case "cut":
        return ofCut(a, b, bandAt(model.cuts[a], b));
      case "fact":
        return ofFact(model, a);
      case "time":
        return isInRun(model, a) ? ofTime(model, a) : undefined;
    }
  }

  const isInRun = (model, t) => t >= 0 && t <= model.end + resolution;

  return { ofItem, ofTime, ofKey, isInRun };
})();
