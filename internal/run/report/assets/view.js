"use strict";
// The view is which part of the run is shown, and on which axis. It pans and zooms, by pointer, wheel or its methods,
// and asks for a new frame when it has changed. A run and its changed run share one view.
raftcheck.view = (() => {
  const { byTime, byOrder, excerpt, foldOf, resolution } = raftcheck.axis;
  const { gutter, overhang } = raftcheck.layout;
  const narrow = 700; // pixels of a timeline below which an excerpt may not fit
  const minStep = 24; // pixels of a step on such a timeline
  const afterMain = 0.35; // the part of such a timeline that follows its main time

  function make(changed) {
    let instants = [0, 1];
    let axis = byTime(1);
    let width = 800;
    let from = 0; // from and to are positions on the axis
    let to = 1;
    let moved = 0;

    function resize(w) {
      width = Math.max(w, gutter + 2 * overhang);
      changed();
    }

    // move brings a stretch of the axis into view. The view stays near the run.
    function move(a, b) {
      const length = Math.max(axis.closest, Math.min(b - a, 1.4 * axis.size));
      from = Math.max(-length / 2, Math.min((a + b - length) / 2, axis.size - length / 2));
      to = from + length;
      changed();
    }

    const domain = () => [axis.time(from), axis.time(to)];
    const show = (a, b) => move(axis.position(a), axis.position(b));

    // setAxis changes the axis, and keeps the times in view.
    function setAxis(next) {
      const times = domain();
      axis = next;
      show(...times);
    }
    const isByOrder = () => !!axis.steps;
    const setByOrder = (wanted, folds = []) => setAxis(wanted ? byOrder(instants, folds) : byTime(instants.at(-1)));

    // setInstants sets the times that get a step by order. The last one is the end of the axis.
    function setInstants(times, ends = foldEnds()) {
      const sorted = [...new Set([...times, ...ends])].sort((a, b) => a - b);
      instants = sorted.filter((t, i) => i === 0 || t - sorted[i - 1] > resolution || ends.includes(t));
      setByOrder(isByOrder(), axis.folds);
    }
    const foldEnds = () => axis.folds.flatMap(({ t0, t1 }) => [t0, t1]);

    // showTogether shows some times in their order, and folds what is far from all of them. If they do not fit, it
    // shows those around the main one.
    function showTogether(times, main = times.at(-1)) {
      const part = excerpt(instants, times);
      axis = byOrder(instants, part.folds);
      const [a, last] = [axis.position(part.from) - 0.7, axis.position(part.to)];
      const b = last + ((last - a) * overhang) / (width - gutter - overhang);
      const length = width < narrow ? Math.min(b - a, (width - gutter) / minStep) : b - a;
      const end = Math.max(a + length, Math.min(b, axis.position(main) + afterMain * length));
      move(end - length, end);
    }

    // state returns what restore needs to show the same in another window.
    const state = () => ({ isByOrder: isByOrder(), domain: domain(), foldEnds: foldEnds() });

    function restore(saved) {
      const ends = saved.foldEnds.filter((t) => t >= 0 && t <= instants.at(-1));
      setInstants(instants, ends);
      const folds = ends.flatMap((t, i) => (i % 2 && ends[i - 1] < t ? foldOf(instants, ends[i - 1], t) : []));
      setByOrder(saved.isByOrder, folds);
      show(...saved.domain);
    }

    // unfold gives each instant of a fold its step. The beginning of the fold stays where it is.
    function unfold(fold) {
      const others = axis.folds.filter((other) => other !== fold);
      axis = byOrder(instants, others);
      changed();
    }

    // scale returns the function from times to pixels.
    function scale() {
      const perUnit = (width - gutter) / (to - from);
      const x = (t) => gutter + (axis.position(t) - from) * perUnit;
      x.domain = domain;
      x.time = (px) => axis.time(positionOf(px));
      x.folds = axis.folds;
      x.isFolded = (t) => !!axis.foldAt?.(t);
      // ticks returns times in view that are at least so many pixels apart, and their digits after the point.
      x.ticks = (px) => (isByOrder() ? stepTicks(Math.ceil(px / perUnit)) : roundTicks(px / perUnit));
      return x;
    }

    function stepTicks(every) {
      const times = [];
      for (let i = every * Math.max(0, Math.ceil(from / every)); i <= Math.min(to, axis.size); i += every)
        if (i in axis.steps) times.push(axis.steps[i]);
      return { times, digits: 6 };
    }

    function roundTicks(least) {
      const ten = 10 ** Math.floor(Math.log10(least));
      const step = [1, 2, 5, 10].find((n) => n * ten >= least) * ten;
      const times = [];
      for (let i = Math.max(0, Math.ceil(from / step)); i * step <= to; i++) times.push(i * step);
      return { times, digits: Math.max(0, Math.min(9, Math.ceil(-Math.log10(step) - 1e-9))) };
    }

    const positionOf = (px) => from + ((px - gutter) / (width - gutter)) * (to - from);

    // place brings a position to a pixel, with so much of the axis in view.
    function place(position, px, length) {
      const a = position - ((px - gutter) / (width - gutter)) * length;
      move(a, a + length);
    }
    // pan moves by a part of what is in view, zoom magnifies about a time.
    const pan = (part) => move(from + (to - from) * part, to + (to - from) * part);
    function zoom(factor, about) {
      const isInView = about !== undefined && axis.position(about) >= from && axis.position(about) <= to;
      const px = isInView ? scale()(about) : (gutter + width) / 2;
      place(positionOf(px), px, (to - from) / factor);
    }
    const centre = (t) => place(axis.position(t), (gutter + width) / 2, to - from);
    // reveal brings a time into view, unless it is there.
    function reveal(t) {
      if (axis.foldAt?.(t)) unfold(axis.foldAt(t));
      const px = scale()(t);
      if (px < gutter + 10 || px > width - 30) centre(t);
    }

    // attach lets the pointer and the wheel move the view over a canvas.
    function attach(canvas) {
      const pointers = new Map(); // that are pressed, and where
      canvas.addEventListener("pointerdown", (e) => {
        canvas.setPointerCapture(e.pointerId);
        pointers.set(e.pointerId, e.offsetX);
        moved = 0;
      });
      canvas.addEventListener("pointermove", (e) => {
        if (!pointers.has(e.pointerId)) return;
        const [p, q] = pointers.values();
        moved += Math.abs(e.offsetX - pointers.get(e.pointerId));
        pointers.set(e.pointerId, e.offsetX);
        const [p1, q1] = pointers.values();
        const pinch = q === undefined ? 1 : Math.abs(q - p) / Math.max(10, Math.abs(q1 - p1));
        place(positionOf(p), p1, (to - from) * pinch);
      });
      for (const over of ["pointerup", "pointercancel"])
        canvas.addEventListener(over, (e) => pointers.delete(e.pointerId));
      canvas.addEventListener("wheel", turnWheel, { passive: false });
    }

    // The wheel scrolls the page. Sideways it pans, and with Ctrl it zooms, like two fingers on a touchpad.
    function turnWheel(e) {
      if (e.ctrlKey) zoom(2 ** (-e.deltaY / 100), scale().time(e.offsetX));
      else if (Math.abs(e.deltaX) > Math.abs(e.deltaY)) pan(e.deltaX / width);
      else return;
      e.preventDefault();
    }

    return {
      attach,
      resize,
      setInstants,
      isByOrder,
      setByOrder,
      show,
      showTogether,
      state,
      restore,
      unfold,
      pan,
      zoom,
      centre,
      reveal,
      domain,
      scale,
      width: () => width,
      dragged: () => moved > 4,
    };
  }

  return { make };
})();
