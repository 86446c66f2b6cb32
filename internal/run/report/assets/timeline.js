"use strict";
// The timeline of one run: its canvas, its selection, and the states and events at the selected time.
raftcheck.timeline = (() => {
  const { el, plural } = raftcheck.format;
  const { upTo } = raftcheck.model;

  // make returns a timeline. It shares view and shown, the filters, with others. It calls selected with each new
  // selection and its step, and then jumped if a link has led there.
  function make(model, view, shown, selected, jumped) {
    const { run } = model;
    const size = `${plural(model.replicas, model.noun)}, ${plural(run.events.length, "event")}`;
    const canvas = el("canvas", {
      tabindex: "0",
      role: "application",
      class: "timeline",
      "aria-describedby": "keys",
      "aria-label": `Timeline of ${run.suite}/${run.scenario}, seed ${run.seed}: ${size}`,
    });
    const tip = el("div", { class: "tip", hidden: true, "aria-hidden": "true" });
    const stage = el("div", { class: "stage" }, canvas, tip);
    const states = el("div", { class: "scroll states" });
    const events = raftcheck.panel.events(model, goTo);
    const scene = { ctx: canvas.getContext("2d", { alpha: false }), model, shown, boxes: [], selected: undefined };
    let index = -1; // of the selected step
    view.attach(canvas);

    const isOverview = () => !view.isByOrder() && raftcheck.overview.isNeeded(model, view.domain());

    function relayout(room) {
      scene.room = room;
      scene.layout = raftcheck.layout.make(model, shown, room, isOverview());
      const scale = devicePixelRatio || 1;
      canvas.width = Math.round(view.width() * scale);
      canvas.height = Math.round(scene.layout.height * scale);
      canvas.style.width = view.width() + "px";
      canvas.style.height = scene.layout.height + "px";
    }

    function draw() {
      if (isOverview() !== !!scene.layout.chart) relayout(scene.room);
      const scale = devicePixelRatio || 1;
      scene.x = view.scale();
      scene.width = view.width();
      scene.colours = scene.colours || raftcheck.paint.readColours(document.documentElement);
      scene.ctx.setTransform(scale, 0, 0, scale, 0, 0);
      raftcheck.paint.frame(scene);
      events.around(scene.selected ? scene.selected.t : middle(), index, isShown);
      const t = scene.selected?.t ?? model.progress?.deadline ?? model.focus?.t ?? model.end;
      if (scene.statesAt === t) return;
      scene.statesAt = t;
      states.replaceChildren(raftcheck.state.table(model, t), raftcheck.state.caveat(model));
    }

    // middle is the time that matters in view: the focus, or else the middle.
    function middle() {
      const [a, b] = view.domain();
      const { focus } = model;
      return focus && focus.t >= a && focus.t <= b ? focus.t : view.scale().time(view.width() / 2);
    }

    const isShown = (step) =>
      step.operation?.bad || (shown.kinds.has(step.group) && step.lanes.every((i) => shown.replicas.has(i)));

    // instants returns the times at which the canvas shows something. A state only matters if it is new.
    function instants() {
      const drawn = model.steps.filter((step) => step.event?.kind !== "state" && isShown(step));
      const roles = [...shown.replicas].flatMap((i) => model.roles[i].map((band) => band.t0));
      const foci = [model.wrong, model.moment, model.progress].flatMap((focus) => focus?.times ?? []);
      return [0, model.end, ...foci, ...roles, ...drawn.map((step) => step.t)];
    }

    function select(step) {
      index = model.steps.indexOf(step);
      const { key, t, since, lane, event } = step;
      const flight = event?.datagram && raftcheck.flights.ofEvent(model.flights, event);
      scene.selected = { key, t, since, lane, flight };
      selected(scene.selected, step);
    }

    function goTo(step) {
      view.reveal(step.t);
      select(step);
    }

    // jumpTo is goTo for a link, which may be far from the canvas. The overview has no arrows, so it leaves that.
    function jumpTo(step) {
      if (isOverview()) view.showTogether([step.t]);
      goTo(step);
      jumped();
      stage.scrollIntoView({ block: "nearest" });
    }

    // neighbour returns the index of the step after the selection for the direction 1, or before it for -1.
    function neighbour(direction) {
      if (index >= 0) return index + direction;
      const after = upTo(model.steps, scene.selected?.t ?? middle(), (step) => step.t);
      return direction > 0 ? after : after - 1;
    }

    // next selects the nearest step in a direction that is shown.
    function next(direction) {
      let i = neighbour(direction);
      while (model.steps[i] && !isShown(model.steps[i])) i += direction;
      if (model.steps[i]) goTo(model.steps[i]);
    }

    // follow selects only a time, or nothing.
    function follow(t) {
      index = -1;
      scene.selected = t === undefined ? undefined : { t };
    }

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
    for (const name of ["pointerleave", "keydown", "click"]) canvas.addEventListener(name, hideTip);
    canvas.addEventListener("click", (e) => {
      const item = !view.dragged() && raftcheck.pick.at(scene, e.offsetX, e.offsetY);
      if (item?.fold) view.unfold(item.fold);
      else if (item) select(raftcheck.steps.ofItem(model, item, Math.min(model.end, scene.x.time(e.offsetX))));
    });

    return {
      model,
      canvas,
      stage,
      states,
      events: events.element,
      relayout,
      draw,
      instants,
      next,
      follow,
      neighbour,
      select,
      goTo,
      jumpTo,
      boxes: () => scene.boxes,
      flightsInView: () => scene.inView,
      selected: () => scene.selected,
      recolour: () => {
        scene.colours = undefined;
      },
    };
  }

  return { make };
})();
