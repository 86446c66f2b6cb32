"use strict";
// Paint draws what is in view on a canvas. It keeps the boxes of what it drew
// for the pointer to find.
raftcheck.paint = (() => {
  const { span } = raftcheck.format;
  const { upTo } = raftcheck.model;
  const font = (size, weight) => `${weight || 400} ${size}px system-ui, "Segoe UI", "DejaVu Sans", sans-serif`;

  function readColours(root) {
    const style = getComputedStyle(root);
    const get = (name) => style.getPropertyValue("--" + name).trim();
    const colours = {};
    for (const name of [
      "panel",
      "ink",
      "muted",
      "line",
      "lane",
      "accent",
      "bad",
      "warn",
      "ok",
      "msg",
      "on-term",
      "hatch",
      "bad-soft",
    ])
      colours[name] = get(name);
    colours.terms = [0, 1, 2, 3, 4, 5, 6, 7].map((i) => get("term" + i));
    return colours;
  }

  // frame draws one frame. A scene has ctx, width, model, layout, x (a scale from
  // seconds to pixels), colours, shown (the filters) and selected.
  function frame(scene) {
    const { ctx } = scene;
    scene.boxes = [];
    ctx.fillStyle = scene.colours.panel;
    ctx.fillRect(0, 0, scene.width, scene.layout.height);
    ctx.save();
    ctx.beginPath();
    ctx.rect(scene.layout.gutter, 0, scene.width - scene.layout.gutter, scene.layout.height);
    ctx.clip();
    grid(scene);
    folds(scene);
    lanes(scene);
    if (scene.shown.kinds.has("faults")) faults(scene);
    if (scene.layout.chart) raftcheck.overview.draw(scene);
    else clients(scene);
    const flights = raftcheck.arrows.draw(scene);
    raftcheck.rails.draw(scene);
    raftcheck.output.draw(scene);
    raftcheck.rails.flags(scene);
    raftcheck.rails.selection(scene);
    raftcheck.rails.delay(scene);
    raftcheck.arrows.contradiction(scene);
    raftcheck.arrows.tags(scene, flights);
    raftcheck.arrows.labels(scene, flights);
    raftcheck.rails.facts(scene);
    ctx.restore();
    raftcheck.rails.names(scene);
    if (scene.layout.chart) raftcheck.overview.names(scene);
  }

  // text writes text that fits, cut short if need be, and reports whether it
  // wrote anything.
  function text(ctx, words, x, y, room) {
    if (room < 14) return false;
    if (ctx.measureText(words).width > room) {
      const each = ctx.measureText("n").width;
      const n = Math.floor((room - 8) / each);
      if (n < 3) return false;
      words = words.slice(0, n) + "…";
    }
    ctx.fillText(words, x, y);
    return true;
  }

  function grid(scene) {
    const { ctx, x, colours, layout } = scene;
    const { times, digits } = x.ticks(76);
    ctx.font = font(11);
    ctx.textAlign = "center";
    ctx.textBaseline = "middle";
    for (const t of times) {
      const px = Math.round(x(t)) + 0.5;
      if (px < layout.gutter + 28 || px > scene.width - 28) continue;
      ctx.strokeStyle = colours.line;
      ctx.lineWidth = 1;
      line(ctx, px, layout.axis - 2, px, layout.height - 20);
      ctx.fillStyle = colours.muted;
      ctx.fillText(t.toFixed(digits) + "s", px, layout.flags + 9);
    }
    ctx.textAlign = "left";
  }

  // folds draws a torn edge for each stretch that the axis leaves out, and its duration. Many edges would hide the
  // rest, so then they are short.
  function folds(scene) {
    const { ctx, x, colours, layout } = scene;
    const bottom = layout.height - 15;
    let free = layout.gutter;
    for (const fold of x.folds) {
      const [x0, x1] = [x(fold.t0), x(fold.t1)];
      const middle = (x0 + x1) / 2;
      const top = fold.isLong || x.folds.length <= 4 ? layout.axis : bottom - 6;
      ctx.strokeStyle = colours.hatch;
      ctx.lineWidth = 1;
      ctx.beginPath();
      for (let y = bottom, side = 1; y >= top; y -= 3, side = -side) ctx.lineTo(middle + 1.5 * side, y);
      ctx.stroke();
      scene.boxes.push({ x0, x1, y0: bottom - 5, y1: layout.height, item: { fold } });
      const label = span(Number((fold.t1 - fold.t0).toPrecision(2)));
      ctx.font = fold.isLong ? font(12, 700) : font(10);
      ctx.fillStyle = colours.accent;
      const width = ctx.measureText(label).width;
      if (middle - width / 2 < free) continue;
      ctx.fillText(label, middle - width / 2, bottom + 8);
      free = middle + width / 2 + 6;
    }
  }

  function line(ctx, x0, y0, x1, y1) {
    ctx.beginPath();
    ctx.moveTo(x0, y0);
    ctx.lineTo(x1, y1);
    ctx.stroke();
  }

  function lanes(scene) {
    for (const lane of scene.layout.lanes) {
      if (!lane) continue;
      scene.ctx.fillStyle = scene.colours.lane;
      scene.ctx.fillRect(scene.layout.gutter, lane.top, scene.width, scene.layout.railHeight);
    }
  }

  // faults draws the faults in view. Those at one place share a label. The labels alternate between two rows, so that
  // each has room up to the next but one.
  function faults(scene) {
    const { ctx, x, colours, layout, model } = scene;
    ctx.textBaseline = "middle";
    const [a, b] = x.domain();
    const first = upTo(model.faults, a, (fault) => fault.t);
    const places = [];
    for (let i = first; i < model.faults.length && model.faults[i].t <= b; i++) {
      const px = x(model.faults[i].t);
      const isBurst = model.faults[i].t - model.faults[i - 1]?.t < 0.01;
      if (!(px - places.at(-1)?.px < (isBurst ? 45 : 12))) places.push({ px, faults: [] });
      places.at(-1).faults.push(model.faults[i]);
    }
    if (first > 0) earlierFault(scene, model.faults[first - 1], places[1]?.px ?? scene.width);
    places.forEach(({ px, faults }, i) => {
      const y = layout.faults + (i % 2) * layout.faultRow + 7;
      ctx.fillStyle = ctx.strokeStyle = colours.warn;
      diamond(ctx, px, y, 4);
      ctx.globalAlpha = layout.chart ? 0.15 : 0.35;
      line(ctx, Math.round(px) + 0.5, y + 5, Math.round(px) + 0.5, layout.height - 18);
      ctx.globalAlpha = 1;
      scene.boxes.push({ x0: px - 6, x1: px + 6, y0: y - 7, y1: y + 6, item: { fault: faults[0] } });
      faultLabels(scene, faults, px + 8, y, (places[i + 2]?.px ?? scene.width) - 10);
    });
  }

  // faultLabels names faults from left to right, as far as there is room.
  function faultLabels(scene, faults, left, y, right) {
    const { ctx, colours } = scene;
    for (const [i, fault] of faults.entries()) {
      const label = fault.text + (i + 1 < faults.length ? ", " : "");
      ctx.font = font(11, fault.needed ? 700 : 400);
      ctx.fillStyle = fault.needed ? colours.bad : colours.ink;
      const width = Math.min(ctx.measureText(label).width, right - left);
      if (!text(ctx, label, left, y, right - left)) return text(ctx, "…", left, y, right - left + 8);
      scene.boxes.push({ x0: left, x1: left + width, y0: y - 7, y1: y + 6, item: { fault } });
      left += width;
    }
  }

  // earlierFault names the latest fault before the view in the second row, if it fits.
  function earlierFault(scene, fault, right) {
    const { ctx, colours, layout } = scene;
    const label = `◂ ${fault.t.toFixed(3)}s ${fault.text}`;
    ctx.font = font(11);
    ctx.fillStyle = colours.muted;
    if (layout.gutter + ctx.measureText(label).width + 16 < right)
      ctx.fillText(label, layout.gutter + 5, layout.faults + layout.faultRow + 7);
  }

  function diamond(ctx, x, y, r) {
    ctx.beginPath();
    ctx.moveTo(x, y - r - 1);
    ctx.lineTo(x + r, y);
    ctx.lineTo(x, y + r + 1);
    ctx.lineTo(x - r, y);
    ctx.fill();
  }

  function clients(scene) {
    const { ctx, x, colours, layout } = scene;
    const [a, b] = x.domain();
    ctx.textBaseline = "middle";
    const free = new Map(); // by row, where the latest label ends
    for (const [i, op] of layout.operations.entries()) {
      if (op.t0 > b) break;
      if (!op.bad && x.isFolded(op.t0) && x.isFolded(op.t1) && x(op.t1) - x(op.t0) < 20) continue;
      const px0 = x(op.t0);
      const px1 = Math.max(x(op.t1), px0 + 3);
      if (op.t0 < a && px1 < scene.layout.gutter) continue;
      operation(scene, op, px0, px1);
      const next = op.bad && layout.operations.find((other, j) => j > i && other.y === op.y);
      const rooms = [[Math.max(px0, layout.gutter) + (op.bad ? 24 : 5), Math.min(px1, scene.width) - 3]];
      if (op.bad) {
        rooms.push([Math.max(px0 + 24, px1 + 4), Math.min(scene.width - 3, next ? x(next.t0) - 24 : Infinity)]);
        rooms.push([(free.get(op.y) ?? layout.gutter) + 16, px0 - 24], [rooms[0][0], rooms[1][1]]);
      }
      free.set(op.y, Math.max(px1, operationLabel(scene, op, rooms)));
      scene.boxes.push({ x0: px0, x1: px1, y0: op.y, y1: op.y + op.h, item: { operation: op } });
    }
  }

  function operation({ ctx, colours, x }, op, px0, px1) {
    ctx.setLineDash(op.outcome === "done" ? [] : [3, 3]);
    ctx.lineWidth = op.bad ? 2 : 1;
    ctx.strokeStyle = op.bad ? colours.bad : op.outcome === "done" ? colours.accent : colours.muted;
    ctx.fillStyle = op.bad ? colours["bad-soft"] : colours.panel;
    ctx.beginPath();
    ctx.roundRect(px0, op.y + 0.5, px1 - px0, op.h, 3);
    if (op.outcome === "done") ctx.fill();
    ctx.stroke();
    ctx.setLineDash([]);
    if (op.point !== undefined) {
      ctx.fillStyle = op.bad ? colours.bad : colours.accent;
      diamond(ctx, Math.min(Math.max(x(op.point), px0 + 1), px1 - 1), op.y + op.h, 3);
    }
  }

  // operationLabel writes the call and its answer, and returns where they end. The label may be in the bar, after it,
  // before it, or across its end: rooms has the two ends of each of these.
  function operationLabel({ ctx, colours, boxes }, op, rooms) {
    if (!op.bad && (op.h < 12 || op.overlaps)) return 0;
    let label = op.input + (op.outcome === "done" ? " " + op.answer : op.outcome === "unknown" ? " ?" : " never");
    if (op.index) label += ` @${op.index}`;
    ctx.font = font(11, op.bad ? 700 : 400);
    ctx.fillStyle = op.bad ? colours.bad : colours.ink;
    const width = ctx.measureText(label).width;
    const size = ([left, right]) => Math.min(width, right - left);
    const room = rooms.reduce((best, other) => (size(other) > size(best) ? other : best));
    const x0 = room === rooms[2] ? room[1] - size(room) : room[0];
    if (room === rooms[3]) {
      ctx.fillStyle = colours["bad-soft"];
      ctx.fillRect(rooms[0][1], op.y + 4, 5, op.h - 6); // the end of the bar must not cross the text
      ctx.fillStyle = colours.bad;
    }
    if (!text(ctx, label, x0, op.y + op.h / 2 + 1, size(room))) return 0;
    if (op.bad && size(room) === width)
      boxes.push({ x0, x1: x0 + width, y0: op.y, y1: op.y + op.h, label, item: { operation: op } });
    return x0 + size(room);
  }

  return { frame, readColours, line, text, font, diamond };
})();
