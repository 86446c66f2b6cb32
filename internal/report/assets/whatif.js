"use strict";
// "What if?" on a page of raftcheck report -serve: the changes that a selection offers, and the changed run below the
// original one. A change is text in the form of -raft.change.
raftcheck.whatif = (() => {
  const { el, seconds, ns } = raftcheck.format;
  const button = (label, onclick) => el("button", { type: "button", onclick }, label);
  const isNear = (a, b) => Math.abs(a - b) <= 1e-6;
  const hasFailed = ({ failure }) => failure && failure.class !== "no verdict";
  const skip = (fault) => `${seconds(fault.t)}: skip ${fault.skip}`;

  // ofMessage returns a change of a message. It has the ID only if the link and the time are ambiguous.
  function ofMessage(model, f, verb, rest = "") {
    const isAmbiguous = model.flights.some((g) => g.from === f.from && g.to === f.to && g.id !== f.id && isNear(g.t0, f.t0));
    return `${seconds(f.t0)}: ${verb} ${f.from}->${f.to}${isAmbiguous ? " #" + f.id : ""}${rest}`;
  }

  // offers returns labels and changes for a selection.
  function offers(model, { t, since = t, lane, flight: f }) {
    const all = model.faults.filter((fault) => fault.skip && isNear(fault.t, since)).map((fault) => [`Skip ${fault.text}`, skip(fault)]);
    if (f) {
      const deliver = (delays) => ofMessage(model, f, "deliver", " after " + delays), usual = f.how === "deliver" ? Math.round((f.t1 - f.t0) * 1e6) + "us" : "1ms";
      all.push(f.how === "deliver" ? ["Lose it", ofMessage(model, f, "lose")] : ["Deliver it", deliver(usual)], ["Deliver it after 100 ms", deliver("100ms")],
        ["after 1 s", deliver("1s")], ["twice", deliver(usual + " and 100ms")], [`Cut ${f.from} → ${f.to} from here on`, `${seconds(f.t0 - 1e-6)}: cut ${f.from}->${f.to}`]);
    }
    const ofReplica = (verb, rest = "") => [`${verb} replica ${lane}${rest}`, `${seconds(t + 1e-6)}: ${verb.toLowerCase()} ${lane}${rest}`];
    const isUp = lane >= 0 && model.roles[lane].some((s) => s.t0 <= t && t < s.t1 && s.role !== "down");
    if (lane >= 0) all.push(ofReplica("Restart"));
    if (isUp) all.push(ofReplica("Crash"), ofReplica("Crash", " before its next save"), ofReplica("Crash", " after its next save"));
    return all;
  }

  // outcome compares the ends of two runs. It returns a class for the style, and a sentence.
  function outcome({ failure: was }, { failure: is }) {
    if (!is) return ["ok", was ? "The failure is gone: the run passes." : "The run still passes."];
    if (is.class === "no verdict") return ["warn", `No verdict: ${is.claim}.`];
    if (!was || was.property !== is.property) return ["bad", `${was ? "Another" : "A"} failure ends the run: ${is.property}.`];
    if (was.at === is.at) return ["bad", `The same failure stays: ${is.property}.`];
    return ["bad", `The failure at ${seconds(was.at / ns)} is gone. ${is.property} fails ${is.at > was.at ? "later" : "earlier"}, at ${seconds(is.at / ns)}.`];
  }

  // describe says an event in plain words.
  function describe(e) {
    const what = e.s || e.x, does = { send: `sends "${what}" to ${e.to}`, halt: "crashes", boot: "starts", state: `${e.lead ? "leads" : "is in"} term ${e.term || 0}`,
      start: `accepts ${what}`, apply: `applies ${what}`, snapshot: "takes a snapshot", install: "installs a snapshot" }[e.k];
    if (e.d && !does) return `"${what}" from replica ${e.f} to ${e.to} ${{ deliver: "arrives", held: "is held" }[e.k] || "is lost"}`;
    return does ? `replica ${e.f} ${does}` : e.k === "link" ? `the link ${e.f} → ${e.to} is ${what}` : `the next ${e.k} is "${what}"`;
  }

  // difference returns the first events that differ between two runs, of those that match. A long run lacks its first events.
  // The end of a run stops all replicas, which is not a crash.
  function difference(runs, matches, name = "in the original") {
    const from = Math.max(...runs.map((r) => (r.dropped ? r.events[0].t : -1)));
    const [a, b] = runs.map((r) => r.events.filter((e) => e.t > from && e.k !== "log" && !(e.k === "halt" && e.t >= r.numbers.virtual_ns) && !e.changed && matches(e)));
    const key = (e) => e && [e.t, e.k, e.f, e.to, e.d, e.x].join();
    const text = (e, other, end) => (e ? `${describe(e)} at ${seconds(e.t / ns)}` : `the run ${other.t > end ? "had ended" : "has no further one until it ends"} at ${seconds(end / ns)}`);
    const [endA, endB] = runs.map((r) => r.numbers.virtual_ns);
    for (let i = 0; i < Math.max(a.length, b.length); i++) {
      if (key(a[i]) !== key(b[i])) return { t: Math.min(a[i]?.t ?? Infinity, b[i]?.t ?? Infinity) / ns, text: `${name}, ${text(a[i], b[i], endA)}. Now ${text(b[i], a[i], endB)}.` };
    }
  }

  // ask returns the run with a number after changes.
  async function ask(number, changes) {
    const response = await fetch(location.pathname, { method: "POST", body: JSON.stringify({ run: number, changes: changes.join("; ") }) });
    if (!response.ok) throw new Error(await response.text());
    return response.json();
  }

  // make shows the timeline of the run with a number, and below it the run with the user's changes.
  function make(run, number, host) {
    const card = el("section", { class: "card whatif", "aria-live": "polite" }), below = el("div", { class: "changed" });
    const original = timeline(run, host, "What if?", (change) => show([change]), () => changed);
    let changed, turn = 0; // an answer is shown only if nothing else was asked meanwhile
    const tried = {}; // failures that the search found, by changes
    host.append(card, below);
    const repeated = ask(number, []); // it has all events, and lets the command compile while the user reads
    show([]);

    function timeline(run, host, title, choose, other) {
      const made = raftcheck.timeline.make(run, host, { other,
        offer: (selected) => el("p", { class: "offers" }, el("b", {}, title), offers(made.model, selected).map(([label, change]) => button(label, () => choose(change)))) });
      return made;
    }

    // begin removes the changed run, and returns a function that reports whether the user still waits for this answer.
    function begin(...content) {
      const mine = ++turn;
      changed?.close();
      changed = original.model.parts = undefined;
      original.recolour();
      below.style.minHeight = content.length > 1 ? below.offsetHeight + "px" : ""; // so that the page does not jump
      below.replaceChildren();
      card.className = "card whatif";
      card.replaceChildren(...content);
      return () => mine === turn;
    }
    const failed = (error) => card.append(el("pre", { class: "bad" }, error.message));

    async function show(changes) {
      const field = el("input", { "aria-label": "Changes", placeholder: "or type changes, such as 0.9s: crash 1; 1.2s: restart 1", value: changes.join("; "),
        onchange: () => show(field.value.split(";").map((c) => c.trim()).filter(Boolean)) });
      const title = el("h2", {}, changes.length ? "Running…" : "What if? Click a message, a fault or a replica in the timeline.");
      const actions = el("p", {}, changes.map((c) => button(`Undo ${c}`, () => show(changes.filter((other) => other !== c))))), isWanted = begin(title, actions, field);
      if (changes.length) card.scrollIntoView({ block: "nearest" });
      try {
        const [before, ...runs] = await Promise.all([changes.slice(0, -1), [], changes].map((some) => (some.length ? ask(number, some) : repeated)));
        if (!isWanted()) return;
        if (hasFailed(runs[1])) actions.append(button(`Find one ${changes.length ? "more " : ""}change that avoids the failure`, () => search(changes, runs[1])));
        const parts = difference(runs, () => true), first = (label, found) => el("p", {}, found ? `${label}: ${found.text}` : "");
        if (runs[0].numbers.trace !== run.numbers.trace || parts?.t < Math.min(...changes.map(parseFloat)) - 1e-6) {
          title.after(el("p", { class: "bad" }, "This run does not repeat, so a difference may have other causes than your change. Has the code changed? For Go code, use raftcheck exact."));
        }
        if (!changes.length) return;
        const [style, sentence] = outcome(...runs);
        card.classList.add(style);
        title.textContent = sentence;
        title.after(el("pre", {}, runs[1].failure?.facts.slice(0, 3).join("\n") || ""), parts ? first("The runs part here", parts) : "The runs have the same events.",
          first("First message that differs", difference(runs, (e) => e.k === "send")),
          first("First leader that differs", difference([before, runs[1]], (e) => e.lead, changes.length > 1 ? "without the last change" : undefined)));
        changed = timeline(runs[1], below, "And what if?", (change) => show([...new Set([...changes, change])]), () => original);
        below.append(below.firstChild); // the details of the failure follow the timeline, so that both timelines are close
        changed.model.parts = original.model.parts = parts?.t;
        original.recolour();
        const [from, to] = original.domain();
        if (parts?.t < from || parts?.t > to) original.show(parts.t - 0.05, parts.t + 0.5);
        changed.follow(original.domain(), original.chosen());
        changed.canvas.scrollIntoView({ block: "nearest" });
      } catch (error) {
        if (!isWanted()) return;
        title.textContent = /want a time/.test(error.message) ? "Write each change with its time, as in 0.9s: crash 1." : "The run could not be repeated.";
        failed(error);
      }
    }

    // search adds single changes to a run that failed, from the failure backwards: first it skips faults, then it loses or delivers messages.
    async function search(changes, base) {
      const { model } = changed ?? original, end = model.focus?.t ?? model.end, title = el("h2"), list = el("div"), rows = [];
      const isWanted = begin(title, button("Close", () => show(changes)), list);
      const faults = model.faults.filter((f) => f.skip && f.t <= end), flights = model.flights.filter((f) => f.t0 < end && f.copy === 1);
      const all = [...faults.slice(-100).reverse().map((f) => [skip(f), ""]), ...flights.slice(-200).reverse()
        .map((f) => [f.how === "deliver" ? ofMessage(model, f, "lose") : ofMessage(model, f, "deliver", " after 1ms"), ` (${f.name})`])];
      try {
        for (const [i, [change, name]] of all.entries()) {
          title.textContent = `Trying ${i + 1} of ${all.length}: ${change}${name}`;
          const more = [...changes, change], result = (tried[more] ??= { failure: (await ask(number, more)).failure });
          if (!isWanted()) return;
          if (!result.failure) return show(more);
          if (!hasFailed(result) || !(result.failure.at > base.failure.at)) continue;
          rows.push([result.failure.at, el("p", {}, button(change + name, () => show(more)), outcome(base, result)[1])]);
          list.append(...rows.sort(([a], [b]) => b - a).map(([, row]) => row));
        }
        title.textContent = `Tried ${all.length < faults.length + flights.length ? "the last" : "all"} ${all.length} faults and messages: no single change lets the run pass. ${rows.length ? "These postpone" : "None postpones"} the failure.`;
      } catch (error) {
        if (isWanted()) failed(error);
      }
    }

    return { ...original, changed: () => changed, close: () => { begin(); original.close(); }, recolour: () => { original.recolour(); changed?.recolour(); } };
  }

  return { make, ask };
})();
