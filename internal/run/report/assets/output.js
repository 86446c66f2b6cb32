"use strict";
// The output of a replica is the lowest strip of its rail. It has a tick for each printed line, and as much of the text
// as fits before the next tick.
raftcheck.output = (() => {
  const { upTo } = raftcheck.model;
  const { font, text } = raftcheck.paint;
  const minDistance = 3; // pixels between two ticks; closer lines share one
  const maxJoined = 5; // lines in the text of one tick
  const margin = 4;

  function draw(scene) {
    if (scene.layout.rail.output === 0) return;
    scene.layout.lanes.forEach((lane, replica) => {
      const ticks = ticksOf(scene, scene.model.lines[replica]);
      ticks.forEach((tick, i) => drawTick(scene, lane, replica, tick, ticks[i + 1]?.px ?? scene.width));
    });
  }

  // ticksOf returns the pixels of the lines in view, each with its lines.
  function ticksOf({ x }, lines) {
    const [a, b] = x.domain();
    const ticks = [];
    for (let i = upTo(lines, a, (line) => line.t); i < lines.length && lines[i].t <= b; i++) {
      if (x.isFolded(lines[i].t)) continue;
      const px = x(lines[i].t);
      if (px - ticks.at(-1)?.px < minDistance) ticks.at(-1).lines.push(lines[i]);
      else ticks.push({ px, lines: [lines[i]] });
    }
    return ticks;
  }

  function drawTick({ ctx, colours, layout, boxes }, lane, replica, { px, lines }, right) {
    const height = layout.rail.output;
    const top = lane.bottom - height;
    ctx.fillStyle = colours.accent;
    ctx.fillRect(px - 1, top + 1, 2, height - 2);

    const label = lines.slice(0, maxJoined).map((line) => line.text).join(" · ");
    ctx.font = font(10);
    ctx.textBaseline = "middle";
    ctx.fillStyle = colours.ink;
    const room = right - px - 2 * margin;
    const hasText = text(ctx, label, px + margin, top + height / 2 + 1, room);
    const x1 = px + margin + (hasText ? Math.min(room, ctx.measureText(label).width) : 0);
    boxes.push({ x0: px - 2, x1, y0: top, y1: lane.bottom, item: { mark: lines[0], replica } });
  }

  return { draw };
})();
