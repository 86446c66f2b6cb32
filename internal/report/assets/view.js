"use strict";
// The view is which part of the run is shown. It pans and zooms, by pointer, wheel or its methods,
// and asks for a new frame when it has changed.
raftcheck.view = (() => {
  const closest = 2e-6; // seconds in view at the closest

  function make(canvas, model, gutter, changed) {
    let width = 800;
    let from = 0;
    let to = 1;
    let moved = 0;
    const margin = 0.1 * model.end; // that may be in view before and after the run

    function resize(w) {
      width = Math.max(w, gutter + 100);
      changed();
    }

    // show brings a stretch of time into view. Unless it is exact, the view stays near the run.
    function show(a, b, exact) {
      const length = exact ? b - a : Math.min(Math.max(b - a, closest), model.end + 2 * margin);
      from = exact ? a : Math.max(-margin, Math.min((a + b - length) / 2, model.end + margin - length));
      to = from + length;
      changed();
    }

    // scale returns the function from times to pixels.
    function scale() {
      const a = from;
      const b = to;
      const perSecond = (width - gutter) / (b - a);
      const x = (t) => gutter + (t - a) * perSecond;
      x.domain = () => [a, b];
      x.time = (px) => a + (px - gutter) / perSecond;
      // step is a round time that takes at least this many pixels.
      x.step = (px) => {
        const ten = 10 ** Math.floor(Math.log10(px / perSecond));
        return [1, 2, 5, 10].find((n) => n * ten * perSecond >= px) * ten;
      };
      return x;
    }

    // place brings a time to a pixel, with so many seconds in view.
    function place(t, px, length) {
      const a = t - ((px - gutter) / (width - gutter)) * length;
      show(a, a + length);
    }
    // pan moves by a part of what is in view, zoom magnifies about a time.
    const pan = (part) => show(from + (to - from) * part, to + (to - from) * part);
    function zoom(factor, about) {
      const t = about === undefined || about < from || about > to ? (from + to) / 2 : about;
      place(t, scale()(t), (to - from) / factor);
    }
    // reveal moves as little as needed for a time to be well in view.
    function reveal(t) {
      const around = (to - from) * 0.12;
      if (t < from + around || t > to - around) show(t - (to - from) / 2, t + (to - from) / 2);
    }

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
      place(
        scale().time(p),
        p1,
        q === undefined ? to - from : ((to - from) * Math.abs(q - p)) / Math.max(10, Math.abs(q1 - p1)),
      );
    });
    for (const over of ["pointerup", "pointercancel"])
      canvas.addEventListener(over, (e) => pointers.delete(e.pointerId));
    // The wheel scrolls the page. Sideways it pans, and with Ctrl it zooms, like two fingers on a touchpad.
    canvas.addEventListener(
      "wheel",
      (e) => {
        if (e.ctrlKey) zoom(2 ** (-e.deltaY / 100), scale().time(e.offsetX));
        else if (Math.abs(e.deltaX) > Math.abs(e.deltaY)) pan(e.deltaX / width);
        else return;
        e.preventDefault();
      },
      { passive: false },
    );
    return { resize, show, pan, zoom, reveal, scale, width: () => width, dragged: () => moved > 4 };
  }

  // around returns the stretch to show about a focus: all that contradicts itself,
  // if that is little enough to be legible, or else its last part.
  function around(model, focus) {
    if (!focus) return [0, Math.min(model.end, 1)];
    let a = focus.from;
    const { upTo } = raftcheck.model;
    const at = upTo(model.steps, focus.t, (step) => step.t);
    const earliest = model.steps[Math.max(0, at - 400)];
    if (earliest && a < earliest.t) a = earliest.t;
    const few = model.steps[Math.max(0, at - 60)];
    if (few && a > few.t && focus.t - few.t < 0.4) a = few.t; // with too little before it, it tells nothing
    const span = Math.max(focus.t - a, 0.02);
    return [a - 0.12 * span, focus.t + 0.22 * span];
  }

  return { make, around };
})();
