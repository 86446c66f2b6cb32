"use strict";
// "What if?" on a page of raftcheck report -serve: the changes that a selection offers, and the changed run below the
// original one. A change is text in the form of -raft.change.
raftcheck.whatif = (() => {
  const { el, seconds, ns } = raftcheck.format;
  const button = (label, onclick) => el("button", { type: "button", onclick }, label);
  const isNear = (a, b) => Math.abs(a - b) <= 1e-6;
  const hasFailed = ({ failure }) => failure && failure.class !== "no verdict";
  // failedAt returns when a run went wrong. A history is checked later, at a time that almost any change moves.
  const failedAt = ({ failure, moment }) => moment?.at ?? failure.at;
  const hasStopped = "raftcheck report -serve has stopped. Start it again, and open the new address that it prints.";
  const badChanges = 422; // the status of the server for changes that it cannot read
  const skip = (fault) => `${seconds(fault.t)}: skip ${fault.skip}`;

  // ofMessage returns a change of a message. It has the ID only if the link and the time are ambiguous.
  function ofMessage(model, { from, to, id, t0 }, verb, rest = "") {
    const isTwin = (other) => other.from === from && other.to === to && other.id !== id && isNear(other.t0, t0);
    return `${seconds(t0)}: ${verb} ${from}->${to}${model.flights.some(isTwin) ? " #" + id : ""}${rest}`;
  }

  // offers returns labels and changes for a selection.
  function offers(model, { t, since = t, lane, flight }) {
    const faults = model.faults.filter((fault) => fault.skip && isNear(fault.t, since));
    return [
      ...faults.map((fault) => [`Skip ${fault.text}`, skip(fault)]),
      ...(flight ? offersForMessage(model, flight) : []),
      ...(lane >= 0 ? offersForReplica(model, lane, t) : []),
    ];
  }

  function offersForMessage(model, flight) {
    const { from, to, t0 } = flight;
    const deliver = (delays) => ofMessage(model, flight, "deliver", " after " + delays);
    const delayOf = (copy) => (copy.how === "deliver" ? Math.round((copy.t1 - t0) * 1e6) + "us" : "1ms");
    const usual = delayOf(flight);
    // A change replaces all copies of a message, so to drop one is to deliver the other.
    const twin = model.flights.find((other) => other.id === flight.id && other !== flight && other.how === "deliver");
    const lose = ofMessage(model, flight, "lose");
    const drops = twin ? [["Drop this copy", deliver(delayOf(twin))], ["both copies", lose]] : [["Drop it", lose]];
    return [
      ...(flight.how === "deliver" ? drops : [["Deliver it", deliver(usual)]]),
      ["Deliver it after 100 ms", deliver("100ms")],
      ["after 1 s", deliver("1s")],
      ["twice", deliver(usual + " and 100ms")],
      [`Cut ${from} → ${to} from here on`, `${seconds(t0 - 1e-6)}: cut ${from}->${to}`],
    ];
  }

  function offersForReplica(model, replica, t) {
    const change = (verb, rest = "") => `${seconds(t + 1e-6)}: ${verb} ${replica}${rest}`;
    const isUp = model.roles[replica].some(({ t0, t1, role }) => t0 <= t && t < t1 && role !== "down");
    const crashes = isUp ? ["", " before its next save", " after its next save"] : [];
    return [
      [`Restart ${model.noun} ${replica}`, change("restart")],
      ...crashes.map((when) => [`Crash ${model.noun} ${replica}${when}`, change("crash", when)]),
    ];
  }

  // outcome compares the ends of two runs. It returns a class for the style, and a sentence.
  function outcome(original, changed) {
    const [was, is] = [original.failure, changed.failure];
    if (!is) return ["ok", was ? "The failure is gone: the run passes." : "The run still passes."];
    if (is.class === "no verdict") return ["warn", `No verdict: ${is.claim}.`];
    if (!was || was.property !== is.property)
      return ["bad", `${was ? "Another" : "A"} failure ends the run: ${is.property}.`];
    const [before, now] = [failedAt(original), failedAt(changed)];
    if (before === now) return ["bad", `The same failure occurs: ${is.property}.`];
    const when = `${now > before ? "later" : "earlier"}, at ${seconds(now / ns)}`;
    return ["bad", `The failure at ${seconds(before / ns)} is gone. ${is.property} fails ${when}.`];
  }

  // isReproduced reports whether the repetition of a saved run equals it, and the changed run equals that up to its
  // first change. parts is the first difference of these two.
  function isReproduced(saved, [repeated, changed], parts) {
    const first = changed.dropped ? undefined : changed.events.find((e) => e.changed); // A long run lacks its start.
    const partsEarly = parts && first && parts.t < first.at / ns && !isNear(parts.t, first.at / ns);
    return repeated.numbers.trace === saved.numbers.trace && !partsEarly;
  }

  // describe says an event in plain words.
  function describe(e, noun) {
    const what = e.short || e.text;
    const does = {
      send: `sends "${what}" to ${e.to}`,
      halt: "crashes",
      boot: "starts",
      state: `${e.leader ? "leads" : "is in"} term ${e.term || 0}`,
      start: `accepts ${what}`,
      apply: `applies ${what}`,
      snapshot: "takes a snapshot",
      install: "installs a snapshot",
    }[e.kind];
    if (does) return `${noun} ${e.from} ${does}`;
    if (e.datagram) {
      const fate = { deliver: "arrives", held: "is held" }[e.kind] || "is lost";
      return `"${what}" from ${noun} ${e.from} to ${e.to} ${fate}`;
    }
    return e.kind === "link" ? `the link ${e.from} → ${e.to} is ${what}` : `the next ${e.kind} is "${what}"`;
  }

  // difference returns the first events that differ between two runs, of those that match. It has a sentence for each.
  function difference(runs, matches, name = "in the original") {
    const from = Math.max(...runs.map((run) => (run.dropped ? run.events[0].at : -1))); // a long run lacks its start
    const [a, b] = runs.map((run) => run.events.filter((e) => e.at > from && isComparable(e, run) && matches(e)));
    const key = (e) => e && [e.at, e.kind, e.from, e.to, e.datagram, e.text].join();
    const text = (e, other, run) => {
      if (e) return `${describe(e, raftcheck.model.nodeNoun(run))} at ${seconds(e.at / ns)}`;
      const end = run.numbers.virtual_ns;
      return `the run ${other.at > end ? "had ended" : "has none before it ends"} at ${seconds(end / ns)}`;
    };
    for (let i = 0; i < Math.max(a.length, b.length); i++) {
      if (key(a[i]) === key(b[i])) continue;
      const t = Math.min(a[i]?.at ?? Infinity, b[i]?.at ?? Infinity) / ns;
      const was = { event: a[i], text: `${name}, ${text(a[i], b[i], runs[0])}. ` };
      return { t, was, now: { event: b[i], text: `Now ${text(b[i], a[i], runs[1])}.` } };
    }
  }

  // isComparable leaves out printed lines, the changes themselves, and the end of a run, which stops all replicas.
  const isComparable = (e, run) =>
    e.kind !== "log" && !e.changed && !(e.kind === "halt" && e.at >= run.numbers.virtual_ns);

  // split returns the changes in a text.
  function split(text) {
    const changes = text.split(";").map((change) => change.trim());
    return changes.filter(Boolean);
  }

  // ask returns the run with a number after changes.
  async function ask(number, changes) {
    const body = JSON.stringify({ run: number, changes: changes.join("; ") });
    const response = await fetch(location.pathname, { method: "POST", body }).catch(() => {
      throw new Error(hasStopped);
    });
    if (!response.ok) throw new Error(await response.text(), { cause: response.status });
    return response.json();
  }

  // make shows the run with a number, and below its timeline the run with the user's changes.
  function make(run, number, host) {
    const card = el("section", { class: "card whatif", "aria-live": "polite" });
    const screen = raftcheck.run.make(run, host, offer);
    let applied = []; // the changes of the lower timeline
    let turn = 0; // an answer is shown only if nothing else was asked meanwhile
    const tried = {}; // failures that the search found, by changes
    screen.side.append(card);
    const repeated = ask(number, []); // it has all events, and lets the command compile while the user reads
    show([]);

    // offer returns the changes for a selection. In the lower timeline, they add to the changes so far.
    function offer(model, selected) {
      const kept = model === screen.model ? [] : applied;
      const buttonOf = ([label, change]) => button(label, () => show([...new Set([...kept, change])]));
      const buttons = offers(model, selected).map(buttonOf);
      const title = el("b", {}, kept.length ? "And what if?" : "What if?");
      return buttons.length ? el("p", { class: "offers" }, title, buttons) : "";
    }

    // begin fills the card, and returns a function that reports whether the user still waits for this answer.
    function begin(...content) {
      const mine = ++turn;
      card.className = "card whatif";
      card.replaceChildren(...content);
      return () => mine === turn;
    }
    const failed = (error) => card.append(el("pre", { class: "bad" }, error.message));

    async function show(changes) {
      const field = el("input", {
        "aria-label": "Changes",
        placeholder: "or type 0.9s: crash 1; 1.2s: restart 1",
        value: changes.join("; "),
        onchange: () => show(split(field.value)),
      });
      const invitation = `What if? Click a message, a fault or a ${raftcheck.model.nodeNoun(run)} in the timeline.`;
      const title = el("h2", {}, changes.length ? "Running…" : invitation);
      const undo = (change) => button(`Undo ${change}`, () => show(changes.filter((other) => other !== change)));
      const actions = el("p", { class: "offers" }, changes.map(undo));
      const isWanted = begin(title, actions, field);
      if (!changes.length) screen.compare();
      try {
        const [before, ...runs] = await Promise.all(
          [changes.slice(0, -1), [], changes].map((some) => (some.length ? ask(number, some) : repeated)),
        );
        if (!isWanted()) return;
        const find = `Find one ${changes.length ? "more " : ""}change that avoids the failure`;
        if (hasFailed(runs[1])) actions.append(button(find, () => search(changes, runs[1])));
        const parts = difference(runs, () => true);
        if (!isReproduced(run, runs, parts)) {
          const warning =
            "This run is not reproducible, so a difference may not be due to your change. " +
            "Has the code changed? For Go code, use raftcheck exact.";
          title.after(el("p", { class: "bad" }, warning));
        }
        if (!changes.length) return;
        if (runs[1].failure?.property === "Unmatched Change") return showUnmatched(title, runs[1].failure);
        const [style, sentence] = outcome(...runs);
        card.classList.add(style);
        title.textContent = sentence;
        const message = difference(runs, (e) => e.kind === "send");
        const name = changes.length > 1 ? "without the last change" : undefined;
        const leader = difference([before, runs[1]], (e) => e.leader, name);
        applied = changes;
        screen.compare(runs[1], parts?.t, message?.t);
        card.append(
          parts ? line("The runs diverge here", parts, screen) : "The runs have the same events.",
          line("First message that differs", message, screen),
          line("First leader that differs", leader, changes.length === 1 && screen),
        );
      } catch (error) {
        if (!isWanted()) return;
        screen.compare();
        title.textContent =
          error.cause === badChanges
            ? "Write each change with its time, as in 0.9s: crash 1."
            : "The run could not be replayed.";
        failed(error);
      }
    }

    // line describes a difference. Its times lead to the timeline of their run. earlier is that of the first run, if
    // the screen has it.
    function line(label, found, earlier) {
      if (!found) return "";
      const { withLinks } = raftcheck.panel;
      const linked = (timeline, { text, event }) => (timeline ? withLinks(timeline, text, event) : text);
      return el("p", {}, el("b", {}, `${label}: `), linked(earlier, found.was), linked(screen.changed(), found.now));
    }

    // showUnmatched says why a change did not happen. It shows no run, which would look like the result of the change.
    function showUnmatched(title, { what }) {
      screen.compare();
      card.classList.add("warn");
      title.textContent = "No answer, because a change did not happen.";
      title.after(...what.map((fact) => el("p", {}, fact)));
    }

    // search adds single changes to a run that failed, from the failure backwards. First it skips faults, then it loses
    // or delivers messages.
    async function search(changes, base) {
      const { model } = screen.changed() ?? screen;
      const end = model.progress?.deadline ?? model.focus?.t ?? model.end;
      const title = el("h2");
      const list = el("div");
      const later = new Map(); // the changes that postpone the failure, by the end that the run then has
      const close = button("Close", () => show(changes));
      const isWanted = begin(title, close, list);
      const faults = model.faults.filter((fault) => fault.skip && fault.t <= end);
      const flights = model.flights.filter((flight) => flight.t0 < end && flight.copy === 1);
      const opposite = (flight) =>
        flight.how === "deliver" ? ofMessage(model, flight, "lose") : ofMessage(model, flight, "deliver", " after 1ms");
      const skips = faults.slice(-100).map((fault) => [skip(fault), ""]);
      const messages = flights.slice(-200).map((flight) => [opposite(flight), ` (${flight.name})`]);
      const all = [...skips.reverse(), ...messages.reverse()];
      try {
        for (const [i, [change, name]] of all.entries()) {
          title.textContent = `Trying ${i + 1} of ${all.length}: ${change}${name}`;
          const more = [...changes, change];
          tried[more] ??= await ask(number, more).then(({ failure, moment }) => ({ failure, moment }));
          const result = tried[more];
          if (!isWanted()) return;
          if (!result.failure) return show(more);
          if (!hasFailed(result) || !(failedAt(result) > failedAt(base))) continue;
          const { property } = result.failure;
          const at = failedAt(result);
          const label = `${property === base.failure.property ? "To" : property + " at"} ${seconds(at / ns)}:`;
          if (!later.has(label)) later.set(label, { at, row: el("p", { class: "offers" }, el("b", {}, label)) });
          later.get(label).row.append(button(change + name, () => show(more)));
          list.append(...[...later.values()].sort((a, b) => b.at - a.at).map(({ row }) => row));
        }
        const which = all.length < faults.length + flights.length ? "the last" : "all";
        title.textContent =
          `Tried ${which} ${all.length} faults and messages: no single change lets the run pass. ` +
          `${later.size ? "These postpone" : "None postpones"} the failure.`;
      } catch (error) {
        if (!isWanted()) return;
        title.textContent = "The search could not go on.";
        failed(error);
      }
    }

    return {
      ...screen,
      close: () => {
        begin();
        screen.close();
      },
    };
  }

  // complete returns a saved run with the contents of its messages, if a repetition can add them.
  async function complete(run, number) {
    if (!raftcheck.flights.lackContents(run)) return run;
    const repeated = await ask(number, []).catch(() => undefined); // The card reports the error when it asks again.
    return repeated?.numbers.trace === run.numbers.trace ? { ...repeated, replay: run.replay } : run;
  }

  return { make, ask, complete };
})();
