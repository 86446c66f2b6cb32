"use strict";
// The text around the timeline: why the run failed, what is selected, and what happened around it.
raftcheck.panel = (() => {
  const { el, seconds, span, count, plural, command } = raftcheck.format;
  const before = 6;
  const after = 14; // events listed around the one in question

  // make returns the panel beside the timeline.
  function make(model, select) {
    const live = el("div", { class: "visually-hidden", "aria-live": "polite" });
    const chosen = el("div", { class: "chosen" });
    const list = el("ol", { class: "events" });
    const element = el("aside", { "aria-label": "Details" }, chosen, list, live);
    show();

    function show(step, flight, offers = "") {
      if (!step) {
        chosen.replaceChildren(
          el("p", { class: "quiet" }, "Click an arrow, a mark or an operation, or press n for the next event."),
        );
        return;
      }
      const words = wordsOf(step, flight);
      chosen.replaceChildren(
        el("b", {}, words.title),
        ...words.lines.map((line) => el("div", {}, line)),
        words.content ? el("pre", {}, words.content) : "",
        offers,
      );
      say(`${seconds(step.t)}: ${step.who}, ${step.text}. ${words.lines.join(". ")}`);
    }

    function wordsOf({ t, lane, who, text, operation, event }, flight) {
      if (flight || operation) return raftcheck.pick.words({ flight, operation }, model);
      const isOfReplica = event ? event.from >= 0 : lane >= 0;
      return { title: `${isOfReplica ? "replica " : ""}${who} ${text}`, lines: [`at ${seconds(t)}`] };
    }

    const say = (text) => {
      live.textContent = text;
    };

    let last = "";
    // around lists what is shown before and after a time.
    function around(t, index, isShown) {
      const at = index >= 0 ? index : raftcheck.model.upTo(model.steps, t, (s) => s.t);
      const rows = [];
      for (let i = at - 1; i >= 0 && rows.length < before; i--) if (isShown(model.steps[i])) rows.unshift(i);
      const most = rows.length + 1 + after;
      for (let i = at; i < model.steps.length && rows.length < most; i++) if (isShown(model.steps[i])) rows.push(i);
      const key = rows.join() + ":" + index;
      if (key === last) return;
      last = key;
      list.replaceChildren(...rows.map((i) => row(model.steps[i], i === index)));
    }

    function row(step, isCurrent) {
      const classes = [isCurrent && "current", step.t === model.focus?.t && "broke"].filter(Boolean);
      const button = el(
        "button",
        { type: "button", tabindex: "-1", onclick: () => select(step), "aria-current": isCurrent && "true" },
        el("time", {}, seconds(step.t)),
        el("span", { class: "who" }, step.who),
        el("span", { class: "what" }, step.text),
      );
      return el("li", { class: classes.join(" ") || undefined }, button);
    }

    return { element, show, around, say };
  }

  // explain says why the run failed, with links to the events, and how to repeat the run.
  function explain(model, goTo, selectMessage) {
    const { run, wrong } = model;
    const { failure } = run;
    const parts = [
      el("p", { class: "quiet" }, `${run.suite}/${run.scenario}, seed ${run.seed}: ${run.claim} (${run.paper})`),
    ];
    if (failure) {
      parts.push(el("h1", { class: "bad" }, failure.property), el("p", {}, failure.claim));
      parts.push(whatHappened(model, goTo), blocks(failure.causes), blocks(failure.context));
    } else {
      parts.push(el("h1", { class: "ok" }, "Passed"));
    }
    if (wrong) {
      const isExplained = failure && [...failure.what, ...failure.causes].includes(wrong.facts[0]);
      if (!isExplained) parts.push(el("p", {}, `First invalid message: ${wrong.rule}`), blocks(wrong.facts));
      const label = (e) => `${e.wrong ? "▶" : "◆"} ${seconds(e.t)} ${e.says}`;
      const button = (e) => el("button", { type: "button", onclick: () => selectMessage(e) }, label(e));
      parts.push(el("p", {}, wrong.messages.map(button)));
    }
    if (failure?.detail) parts.push(el("details", {}, el("summary", {}, "Goroutines"), el("pre", {}, failure.detail)));
    return el("section", { class: failure ? "card" : "card passed" }, parts, command(run.replay));
  }

  const blocks = (facts) => facts.map((fact) => el("pre", {}, fact));

  // whatHappened lists the observations of a failure. Those with a time lead to their place in the timeline.
  function whatHappened({ run, moment, operations, name }, goTo) {
    if (moment?.facts.length) {
      const text = (fact) => `${seconds(fact.t)} ${name(fact.replica)} ${fact.text}`;
      const items = moment.facts.map((fact) => [fact.t, text(fact)]);
      return numbered(items, goTo);
    }
    const bad = operations.filter((op) => op.bad);
    if (bad.length === 0) return blocks(run.failure.what);
    const during = (op) => `${seconds(op.t0)} to ${op.open ? "?" : seconds(op.t1)}`;
    const items = bad.map((op) => [op.t0, `${during(op)} ${op.input} ${op.answer || ""}, client ${op.client}`]);
    const isOfHistory = run.failure.property === "Linearizability"; // then the operations are all that happened
    return [el("p", {}, `${run.moment.why}:`), numbered(items, goTo), isOfHistory ? [] : blocks(run.failure.what)];
  }

  // numbered lists what contradicts what, with the numbers of the timeline. An item has a time and a text.
  function numbered(items, goTo) {
    const badge = (i) => el("span", { class: "badge" }, String(i + 1));
    const item = ([t, text], i) =>
      el("li", {}, el("button", { type: "button", onclick: () => goTo(t) }, badge(i), text));
    return el("ol", { class: "facts" }, items.map(item));
  }

  // numbers says how much the run has, what raftcheck understood, and what the page left out.
  function numbers({ run: { numbers, messages, dropped }, end }) {
    const figures = [
      `${span(end)} of virtual time`,
      plural(numbers.events, "event"),
      plural(numbers.messages, "request"),
      plural(numbers.judged, "checked operation"),
    ];
    return el(
      "p",
      { class: "quiet" },
      `${figures.join(", ")}. `,
      dropped > 0 && el("b", {}, `${plural(dropped, "event")} left out here. `),
      messages && !messages.invalid && understood(messages),
    );
  }

  function understood({ read, sent }) {
    const result = read < sent ? ": most message rules were not checked." : "; all of them are valid.";
    return `${count(read)} of ${count(sent)} messages were understood${result}`;
  }

  // legend explains marks by shape as well as by colour.
  function legend() {
    const items = [
      ["★", "leader of a term; the colour is the term's"],
      ["▒", "down"],
      ["▨", "disconnected, or messages held"],
      ["→", "request; dotted: reply"],
      ["⤍", "late or doubled (×2)"],
      ["✕", "lost"],
      ["⊣", "met a cut link"],
      ["○", "receiver down"],
      ["▲", "command taken, with its index"],
      ["●", "applied"],
      ["■", "snapshot"],
      ["◆", "fault; on an operation: its index was first applied"],
      ["①", "contradict each other"],
      ["▶", "the first invalid message"],
      ["◆", "a message that contradicts the first invalid message"],
    ];
    const keys =
      "Keys on the timeline: ← → pan, ↑ ↓ zoom, n and p next and previous event, w the first invalid message, " +
      "m the moment it broke, 0 the whole run, Home and End, Page Up and Page Down, Escape. " +
      "Drag to pan. Turn the wheel with Ctrl to zoom.";
    const list = items.map(([sign, text]) => el("li", {}, el("b", {}, sign), " ", text));
    return el(
      "details",
      { class: "legend" },
      el("summary", {}, "Legend and keys"),
      el("ul", {}, list),
      el("p", { id: "keys" }, keys),
    );
  }

  return { make, explain, numbers, legend };
})();
