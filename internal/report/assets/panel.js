"use strict";
// The text around the timeline: why the run failed, what is selected, and what happened around it.
raftcheck.panel = (() => {
  const { el, seconds, span, count, plural, command } = raftcheck.format;
  const before = 6, after = 14; // events listed around the one in question

  // make returns the panel beside the timeline.
  function make(model, select) {
    const live = el("div", { class: "visually-hidden", "aria-live": "polite" });
    const chosen = el("div", { class: "chosen" });
    const list = el("ol", { class: "events" });
    const element = el("aside", { "aria-label": "Details" }, chosen, list, live);
    show();

    function show(step, flight, offers = "") {
      if (!step) {
        chosen.replaceChildren(el("p", { class: "quiet" }, "Click an arrow, a mark or an operation, or press n for the next event."));
        return;
      }
      const words = flight ? raftcheck.pick.words({ flight }, model) : step.operation ? raftcheck.pick.words({ operation: step.operation }, model)
        : { title: `${/^\d/.test(step.who) ? "replica " : ""}${step.who} ${step.text}`, lines: [`at ${seconds(step.t)}`] };
      chosen.replaceChildren(el("b", {}, words.title), ...words.lines.map((l) => el("div", {}, l)), words.content ? el("pre", {}, words.content) : "", offers);
      say(`${seconds(step.t)}: ${step.who}, ${step.text}. ${words.lines.join(". ")}`);
    }

    const say = (text) => { live.textContent = text; };

    let last = "";
    // around lists what is shown before and after a time.
    function around(t, index, isShown) {
      const at = index >= 0 ? index : raftcheck.model.upTo(model.steps, t, (s) => s.t);
      const rows = [];
      for (let i = at - 1, n = 0; i >= 0 && n < before; i--) if (isShown(model.steps[i])) rows.unshift(i), n++;
      for (let i = at, n = 0; i < model.steps.length && n <= after; i++) if (isShown(model.steps[i])) rows.push(i), n++;
      const key = rows.join() + ":" + index;
      if (key === last) return;
      last = key;
      list.replaceChildren(...rows.map((i) => row(model.steps[i], i === index)));
    }

    function row(step, current) {
      return el("li", { class: [current && "current", model.focus && step.t === model.focus.t && "broke"].filter(Boolean).join(" ") || undefined },
        el("button", { type: "button", tabindex: "-1", onclick: () => select(step), "aria-current": current && "true" },
          el("time", {}, seconds(step.t)), el("span", { class: "who" }, step.who), el("span", { class: "what" }, step.text)));
    }

    return { element, show, around, say };
  }

  // explain says why the run failed, with links to the events, and how to repeat the run.
  function explain(model, goTo, selectMessage) {
    const { run, moment, wrong, operations } = model, f = run.failure, bad = operations.filter((o) => o.bad);
    const parts = [el("p", { class: "quiet" }, `${run.suite}/${run.scenario}, seed ${run.seed}: ${run.claim} (${run.paper})`)];
    if (f) parts.push(el("h1", { class: "bad" }, f.property), el("p", {}, f.claim));
    else parts.push(el("h1", { class: "ok" }, "Passed"));
    if (moment && moment.facts.length) {
      parts.push(numbered(moment.facts.map((fact) => [fact.t, `${seconds(fact.t)} ${model.name(fact.replica)} ${fact.text}`]), goTo));
    } else if (bad.length) {
      parts.push(el("p", {}, `${moment.why}:`), numbered(bad.map((o) => [o.t0, `${seconds(o.t0)} to ${o.open ? "?" : seconds(o.t1)} ${o.input} ${o.answer || ""}, client ${o.client}`]), goTo),
        f.facts.slice(1).map((fact) => el("pre", {}, fact)));
    } else if (f) {
      parts.push(f.facts.map((fact) => el("pre", {}, fact)));
    }
    if (wrong) {
      if (!f || !f.facts.includes(wrong.facts[0])) parts.push(el("p", {}, `First invalid message: ${wrong.rule}`), wrong.facts.map((fact) => el("pre", {}, fact)));
      parts.push(el("p", {}, wrong.messages.map((e) => el("button", { type: "button", onclick: () => selectMessage(e) }, `${e.wrong ? "▶" : "◆"} ${seconds(e.t)} ${e.says}`))));
    }
    if (f && f.detail) parts.push(el("details", {}, el("summary", {}, "Goroutines"), el("pre", {}, f.detail)));
    return el("section", { class: f ? "card" : "card passed" }, parts, command(run.replay));
  }

  // numbered lists what contradicts what, with the numbers of the timeline.
  const numbered = (list, goTo) => el("ol", { class: "facts" }, list.map(([t, text], i) => el("li", {},
    el("button", { type: "button", onclick: () => goTo(t) }, el("span", { class: "badge" }, String(i + 1)), text))));

  // numbers says how much the run has, what raftcheck understood, and what the page left out.
  function numbers({ run, end }) {
    const n = run.numbers, m = run.messages;
    return el("p", { class: "quiet" }, `${span(end)} of virtual time, ${plural(n.events, "event")}, ${plural(n.messages, "request")}, ${plural(n.judged, "checked operation")}. `,
      run.dropped > 0 && el("b", {}, `${plural(run.dropped, "event")} left out here. `),
      m && !m.invalid && `${count(m.read)} of ${count(m.sent)} messages were understood` + (m.read < m.sent ? ": most message rules were not checked." : "; all of them are valid."));
  }

  // legend explains marks by shape as well as by colour.
  function legend() {
    const items = [["★", "leader of a term; the colour is the term's"], ["▒", "down"], ["▨", "disconnected, or messages held"], ["→", "request; dotted: reply"],
      ["⤍", "late or doubled (×2)"], ["✕", "lost"], ["⊣", "met a cut link"], ["○", "receiver down"], ["▲", "command taken, with its index"],
      ["●", "applied"], ["■", "snapshot"], ["◆", "fault; on an operation: its index was first applied"], ["①", "contradict each other"],
      ["▶", "the first invalid message"], ["◆", "a message that contradicts the first invalid message"]];
    return el("details", { class: "legend" }, el("summary", {}, "Legend and keys"),
      el("ul", {}, items.map(([sign, text]) => el("li", {}, el("b", {}, sign), " ", text))),
      el("p", { id: "keys" }, "Keys on the timeline: ← → pan, ↑ ↓ zoom, n and p next and previous event, w the first invalid message, m the moment it broke, 0 the whole run, Home and End, Page Up and Page Down, Escape. Drag to pan. Turn the wheel with Ctrl to zoom."));
  }

  return { make, explain, numbers, legend };
})();
