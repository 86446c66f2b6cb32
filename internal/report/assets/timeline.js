"use strict";
// The timeline of one run: canvas, filters, keys, and the panel beside it.
raftcheck.timeline = (() => {
  const { el, seconds, plural } = raftcheck.format;
  const { upTo } = raftcheck.model;
  const kinds = [
    ["requests", "Requests"],
    ["replies", "Replies"],
    ["log", "Log"],
    ["states", "States"],
    ["clients", "Clients"],
    ["faults", "Faults"],
    ["output", "Output"],
  ];

  // make adds a timeline to an element. offer returns what to show with a selection. other returns a timeline that
  // shows the same times.
  function make(run, host, { offer, other } = {}) {
    const model = raftcheck.model.build(run);
    const shown = { replicas: new Set(Array(model.replicas).keys()), kinds: new Set(kinds.map(([kind]) => kind)) };
    const size = `${plural(model.replicas, "replica")}, ${plural(run.events.length, "event")}`;
    const canvas = el("canvas", {
      tabindex: "0",
      role: "application",
      class: "timeline",
      "aria-describedby": "keys",
      "aria-label": `Timeline of ${run.suite}/${run.scenario}, seed ${run.seed}: ${size}`,
    });
    const tip = el("div", { class: "tip", hidden: true, "aria-hidden": "true" });
    const stage = el("div", { class: "stage" }, canvas, tip);
    const panel = raftcheck.panel.make(model, select);
    const scene = { ctx: canvas.getContext("2d", { alpha: false }), model, shown, boxes: [], selected: undefined };
    const view = raftcheck.view.make(canvas, model, 104, moved);
    const states = el("div", { class: "scroll states" });
    let asked = false;
    let following = false;
    let index = -1; // of the selected step

    // chosen is the time for the states of the replicas.
    const chosen = () => (scene.selected || model.focus || { t: model.end }).t;

    function moved() {
      ask();
      if (!following && scene.x) other?.()?.follow(view.scale().domain(), chosen());
    }

    function follow(domain, t) {
      following = true;
      view.show(...domain, true);
      if (t !== chosen()) clear({ t });
      following = false;
    }

    function relayout() {
      scene.layout = raftcheck.layout.make(model, shown);
      const width = stage.clientWidth;
      const scale = devicePixelRatio || 1;
      canvas.width = Math.round(width * scale);
      canvas.height = Math.round(scene.layout.height * scale);
      canvas.style.width = width + "px";
      canvas.style.height = scene.layout.height + "px";
      view.resize(width);
      ask();
    }

    function ask() {
      if (asked) return;
      asked = true;
      requestAnimationFrame(draw);
    }

    function draw() {
      asked = false;
      const scale = devicePixelRatio || 1;
      scene.x = view.scale();
      scene.width = view.width();
      scene.colours = scene.colours || raftcheck.paint.readColours(document.documentElement);
      scene.ctx.setTransform(scale, 0, 0, scale, 0, 0);
      raftcheck.paint.frame(scene);
      panel.around(scene.selected ? scene.selected.t : middle(), index, isShown);
      if (scene.statesAt === chosen()) return;
      scene.statesAt = chosen();
      states.replaceChildren(raftcheck.state.table(model, scene.statesAt));
    }

    // middle is the time that matters in view: the focus, or else the middle.
    function middle() {
      const [a, b] = scene.x.domain();
      const { focus } = model;
      return focus && focus.t >= a && focus.t <= b ? focus.t : (a + b) / 2;
    }

    const isShown = (step) =>
      shown.kinds.has(step.group) && (step.lanes.length === 0 || step.lanes.every((i) => shown.replicas.has(i)));

    function select(step) {
      index = model.steps.indexOf(step);
      const { t, since, lane, event } = step;
      const isOfStep = (flight) => flight.id === event.datagram && (flight.t1 === t || event.kind === "send");
      scene.selected = { t, since, lane, flight: event?.datagram && model.flights.find(isOfStep) };
      panel.show(step, scene.selected.flight, offer?.(scene.selected));
      view.reveal(step.t);
      moved();
    }

    // next selects the next step that is shown, or the one before.
    function next(by) {
      let i = index >= 0 ? index + by : upTo(model.steps, middle(), (step) => step.t) - (by < 0 ? 1 : 0);
      while (i >= 0 && i < model.steps.length && !isShown(model.steps[i])) i += by;
      if (model.steps[i]) select(model.steps[i]);
    }

    function clear(selected) {
      index = -1;
      scene.selected = selected;
      panel.show();
      moved();
    }

    function focusOn(t) {
      const [a, b] = scene.x ? scene.x.domain() : raftcheck.view.around(model, model.focus);
      view.show(t - (b - a) / 2, t + (b - a) / 2);
    }

    function lookAt(focus, what) {
      if (!focus) return;
      clear();
      view.show(...raftcheck.view.around(model, focus));
      panel.say(`${what}: ${seconds(focus.t)}. ${focus.why || focus.rule}`);
      canvas.focus({ preventScroll: true });
    }
    const moment = () => lookAt(model.moment, "The moment it broke");
    const wrongStep = () => lookAt(model.wrong, "The first invalid message");
    const whole = () => view.show(-0.01 * model.end, 1.04 * model.end);

    const keys = {
      ArrowLeft: () => view.pan(-0.15),
      ArrowRight: () => view.pan(0.15),
      ArrowUp: () => zoomAtSelected(1.5),
      ArrowDown: () => zoomAtSelected(1 / 1.5),
      "+": () => zoomAtSelected(1.5),
      "=": () => zoomAtSelected(1.5),
      "-": () => zoomAtSelected(1 / 1.5),
      PageUp: () => view.pan(-0.9),
      PageDown: () => view.pan(0.9),
      Home: () => focusOn(0),
      End: () => focusOn(model.end),
      n: () => next(1),
      p: () => next(-1),
      m: moment,
      w: wrongStep,
      0: whole,
      Escape: clear,
    };
    const zoomAtSelected = (factor) => view.zoom(factor, scene.selected && scene.selected.t);
    canvas.addEventListener("keydown", (e) => {
      const action = !e.ctrlKey && !e.metaKey && !e.altKey && keys[e.key];
      if (!action) return;
      e.preventDefault();
      hideTip();
      action();
    });

    function hideTip() {
      tip.hidden = true;
    }
    canvas.addEventListener("pointermove", (e) => {
      const item = !e.buttons && raftcheck.pick.at(scene, e.offsetX, e.offsetY);
      canvas.classList.toggle("over", !!item);
      if (!item) return hideTip();
      const words = raftcheck.pick.words(item, model);
      tip.replaceChildren(
        el("b", {}, words.title),
        ...words.lines.map((line) => el("div", {}, line)),
        words.content ? el("code", {}, words.content) : "",
      );
      tip.hidden = false;
      const left = Math.min(e.offsetX + 14, stage.clientWidth - tip.offsetWidth - 6);
      tip.style.left = Math.max(4, left) + "px";
      const fitsBelow = e.offsetY + 18 + tip.offsetHeight <= stage.clientHeight;
      tip.style.top = (fitsBelow ? e.offsetY + 18 : Math.max(2, e.offsetY - tip.offsetHeight - 10)) + "px";
    });
    canvas.addEventListener("pointerleave", hideTip);
    canvas.addEventListener("click", (e) => {
      const item = !view.dragged() && raftcheck.pick.at(scene, e.offsetX, e.offsetY);
      const step = item && stepOf(item, scene.x.time(e.offsetX));
      if (step) select(step);
    });

    const sendingOf = (id) => model.steps.find(({ event }) => event?.datagram === id && event.kind === "send");

    function stepOf({ flight, operation, fault, mark, fact, role, cut, replica }, at) {
      if (role) return { t: at, since: role.t0, lane: replica, who: String(replica), text: `in term ${role.term}` };
      if (cut) return { t: at, since: cut.t0, lane: -1, who: "fault", text: cut.text };
      if (flight) return sendingOf(flight.id);
      if (operation) return model.steps.find((step) => step.operation === operation);
      if (mark) return model.steps.find((step) => step.event === mark);
      const t = (fault || fact || {}).t;
      return model.steps.find((step) => step.t === t && (!fault || step.text === fault.text));
    }

    // selectMessage selects the sending of a message, or shows when it was if the page
    // has left it out.
    function selectMessage({ datagram, t }) {
      const step = sendingOf(datagram);
      if (step) select(step);
      else focusOn(t);
      canvas.focus({ preventScroll: true });
    }

    function toggle(set, values, label) {
      const onclick = () => {
        for (const value of values) if (!set.delete(value)) set.add(value);
        chip.setAttribute("aria-pressed", String(set.has(values[0])));
        relayout();
      };
      const chip = el("button", { class: "chip", "aria-pressed": "true", type: "button", onclick }, label);
      return chip;
    }

    const button = (label, title, onclick) => el("button", { type: "button", title, onclick }, label);
    const bar = el(
      "div",
      { class: "bar", role: "toolbar", "aria-label": "Timeline" },
      model.wrong && button("▶ First invalid message", "key w", wrongStep),
      model.moment && button("⚑ The moment it broke", "key m", moment),
      button("Whole run", "key 0", whole),
      el(
        "span",
        { class: "pair" },
        button("−", "zoom out, key ↓", () => zoomAtSelected(1 / 1.5)),
        button("+", "zoom in, key ↑", () => zoomAtSelected(1.5)),
      ),
      el(
        "span",
        { class: "pair" },
        button("◂ Event", "previous event, key p", () => next(-1)),
        button("Event ▸", "next event, key n", () => next(1)),
      ),
    );
    const chips = (name, label, all) =>
      el("span", { role: "group", "aria-label": name }, el("span", { class: "label" }, label), all);
    const replicaChips = run.groups
      ? run.groups.map((group, i) => toggle(shown.replicas, group, `group ${i}`))
      : [...shown.replicas].map((i) => toggle(shown.replicas, [i], String(i)));
    const kindChips = kinds.map(([kind, label]) => toggle(shown.kinds, [kind], label));
    const filters = el(
      "div",
      { class: "bar filters" },
      chips("Replicas shown", "Replicas", replicaChips),
      chips("Kinds shown", "Show", kindChips),
    );

    const left = el("div", {}, bar, stage, states, filters, raftcheck.panel.numbers(model), raftcheck.panel.legend());
    host.append(
      raftcheck.panel.explain(model, focusOn, selectMessage),
      el("div", { class: "run" }, left, panel.element),
    );
    relayout();
    view.show(...raftcheck.view.around(model, model.focus));
    const observer = new ResizeObserver(() => stage.clientWidth !== view.width() && relayout());
    observer.observe(stage);
    return {
      model,
      canvas,
      chosen,
      follow,
      domain: () => view.scale().domain(),
      show: view.show,
      boxes: () => scene.boxes,
      flightsInView: () => scene.inView,
      selected: () => scene.selected,
      recolour: () => {
        scene.colours = undefined;
        ask();
      },
      drawNow: draw,
      close: () => observer.disconnect(),
    };
  }

  return { make };
})();
