"use strict";
// An axis maps times to positions. By time, a position is the time itself. By order, each instant at which something
// happens is one step after the previous one, so that a reply after 0.2 ms is as legible as a timeout after 300 ms.
raftcheck.axis = (() => {
  const { upTo } = raftcheck.model;
  const resolution = 5e-7; // seconds; a scenario puts its actions nanoseconds apart, and these share a step
  const outside = 1e-3; // seconds in a step before and after the run
  const mostSteps = 26; // that are legible on a small screen
  const fewestSteps = 13; // that show how something came about
  const long = 2; // seconds of a wait that must not look short
  const fewestFolded = 3; // instants that are worth a fold

  // byTime returns the axis for a run that ends at a time. closest is the shortest distance that may fill the view.
  const byTime = (end) => ({ position: (t) => t, time: (p) => p, size: end, closest: 2e-6, folds: [] });

  // byOrder returns the axis for sorted instants. A fold is a stretch from t0 to t1 that takes only one step,
  // or three if it is long.
  function byOrder(instants, folds) {
    const foldAt = (t) => folds.find(({ t0, t1 }) => t0 < t && t < t1);
    const indexOf = (t) => upTo(instants, t, (instant) => instant);
    const widths = instants.map(() => 1); // from each instant to the next
    for (const { t0, t1, isLong } of folds)
      widths.fill((isLong ? 3 : 1) / (indexOf(t1) - indexOf(t0)), indexOf(t0), indexOf(t1));
    const positions = [0];
    for (const width of widths.slice(0, -1)) positions.push(positions.at(-1) + width);
    const steps = []; // the instants by position, with holes in long folds
    for (const [i, t] of instants.entries()) if (!foldAt(t)) steps[Math.round(positions[i])] = t;
    return {
      position: (t) => interpolate(instants, positions, t, 1 / outside),
      time: (p) => interpolate(positions, instants, p, outside),
      size: steps.length - 1,
      closest: 4,
      folds,
      foldAt,
      steps,
    };
  }

  // interpolate maps a value from one sorted list to another. Beyond their ends, it uses a slope.
  function interpolate(from, to, value, slope) {
    const next = upTo(from, value, (one) => one);
    const i = Math.max(0, next - 1);
    const isInside = next > 0 && next < from.length;
    return to[i] + (value - from[i]) * (isInside ? (to[next] - to[i]) / (from[next] - from[i]) : slope);
  }

  // excerpt chooses the instants around some times, so that all fit on a screen. It returns the first and the last of
  // them, and the folds between them.
  function excerpt(instants, times) {
    const last = instants.length - 1;
    const indexes = times.map((t) => upTo(instants, t - resolution, (one) => one)).map((i) => Math.min(i, last));
    function within(radius) {
      const near = indexes.flatMap((i) => Array.from({ length: 2 * radius + 1 }, (_, j) => i - radius + j));
      return [...new Set(near)].filter((i) => i >= 0 && i <= last).sort((a, b) => a - b);
    }
    let kept = within(0);
    for (let radius = 1; radius <= fewestSteps && (radius <= 1 || kept.length < fewestSteps); radius++)
      if (within(radius).length <= mostSteps) kept = within(radius);
    const folds = kept
      .slice(1)
      .map((next, i) => foldOf(instants, instants[kept[i]], instants[next]))
      .filter((fold) => fold.instants >= fewestFolded);
    return { from: instants[kept[0]], to: instants[kept.at(-1)], folds };
  }

  // foldOf returns the fold between two of the instants.
  function foldOf(instants, t0, t1) {
    const indexOf = (t) => upTo(instants, t, (instant) => instant);
    return { t0, t1, instants: indexOf(t1) - indexOf(t0) - 1, isLong: t1 - t0 > long };
  }

  return { byTime, byOrder, excerpt, foldOf, resolution };
})();
