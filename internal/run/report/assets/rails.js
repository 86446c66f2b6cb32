"use strict";
// Rails are the replicas' own strips: cuts on top, role and term, what was
// taken and applied; and what lies over all of them.
raftcheck.rails = (() => {
  const { upTo } = raftcheck.model;
  const { text, font, line } = raftcheck.paint;
  const { overhang } = raftcheck.layout;
  let hatch; // a pattern, made anew for each theme

  function draw(scene) {
    scene.layout.lanes.forEach((lane, i) => {
      cutBands(scene, lane, i);
      roleBands(scene, lane, i);
      log(scene, lane, i);
    });
  }

  // bands calls visit with every stretch in view and its pixels, clipped to the view. The last stretches reach
  // beyond the end, because a run often ends at the instant at which they begin.
  function bands(scene, list, visit) {
    const [a, b] = scene.x.domain();
    for (let i = upTo(list, a, (band) => band.t1); i < list.length && list[i].t0 <= b; i++) {
      const x0 = Math.max(scene.layout.gutter, scene.x(list[i].t0));
      const x1 = Math.min(scene.width, scene.x(list[i].t1) + (list[i].t1 >= scene.model.end ? overhang : 0));
      visit(list[i], x0, Math.max(x0 + 1, x1));
    }
  }

  function pattern(ctx, colours) {
    if (hatch && hatch.colour === colours.hatch) return hatch.fill;
    const tile = document.createElement("canvas");
    tile.width = tile.height = 6;
    const t = tile.getContext("2d");
    t.strokeStyle = colours.hatch;
    t.lineWidth = 1.3;
    for (const d of [-6, 0, 6]) line(t, d, 6, d + 6, 0);
    hatch = { colour: colours.hatch, fill: ctx.createPattern(tile, "repeat") };
    return hatch.fill;
  }

  function cutBands(scene, lane, replica) {
    const { ctx, colours, layout } = scene;
    bands(scene, scene.model.cuts[replica], (band, x0, x1) => {
      const item = { cut: band, replica };
      const y = lane.top;
      const h = layout.rail.cut;
      ctx.fillStyle = colours.warn;
      ctx.globalAlpha = band.full ? 0.8 : 0.4;
      ctx.fillRect(x0, y, x1 - x0, h - 1);
      ctx.globalAlpha = 1;
      scene.boxes.push({ x0, x1, y0: y - 2, y1: y + h, item });
      ctx.font = font(10);
      ctx.textBaseline = "middle";
      const room = Math.min(x1 - x0 - 8, ctx.measureText(band.text).width);
      if (room < Math.min(120, ctx.measureText(band.text).width)) return;
      ctx.fillStyle = colours.panel;
      ctx.fillRect(x0 + 3, y - 11, room + 2, 11);
      ctx.fillStyle = colours.warn;
      text(ctx, band.text, x0 + 4, y - 5, room + 1);
      scene.boxes.push({ x0, x1: x0 + room + 4, y0: y - 11, y1: y, label: band.text, item });
    });
  }

  function roleBands(scene, lane, replica) {
    const { ctx, colours, layout } = scene;
    const y = lane.top + layout.rail.cut;
    const h = layout.rail.role;
    bands(scene, scene.model.roles[replica], (band, x0, x1) => {
      const colour = colours.terms[band.term % colours.terms.length];
      ctx.fillStyle = colours.panel;
      ctx.fillRect(x0, y, x1 - x0, h);
      ctx.globalAlpha = { leader: 1, down: 0.4 }[band.role] ?? 0.22;
      ctx.fillStyle = band.role === "down" ? pattern(ctx, colours) : colour;
      ctx.fillRect(x0, y, x1 - x0, h);
      ctx.globalAlpha = 1;
      ctx.strokeStyle = band.role === "down" ? colours.muted : colour;
      ctx.lineWidth = 1;
      ctx.strokeRect(x0 + 0.5, y + 0.5, Math.max(0, x1 - x0 - 1), h - 1);
      ctx.font = font(11, band.role === "leader" ? 700 : 400);
      ctx.textBaseline = "middle";
      ctx.fillStyle = band.role === "leader" ? colours["on-term"] : colours.ink;
      const name = fitting(ctx, roleNames(scene.model, band), x1 - x0 - 9);
      if (band.role === "down") plate(ctx, colours, name, x0 + 4, y, h);
      ctx.fillText(name, x0 + 5, y + h / 2 + 1);
      scene.boxes.push({ x0, x1, y0: y, y1: y + h, label: name, item: { role: band, replica } });
    });
  }

  // roleNames are what a stretch may be called, the longest first.
  function roleNames(model, { role, term }) {
    if (role === "down") return ["✕ down", "✕"];
    if (role === "running") return [role];
    const star = role === "leader" ? "★ " : "";
    const name = star + raftcheck.state.roleName(model, role);
    const short = role === "candidate" ? [`cand. T${term}`] : [];
    return [`${name}, term ${term}`, `${name} T${term}`, ...short, `${star}T${term}`, star];
  }

  const fitting = (ctx, names, room) => names.find((name) => ctx.measureText(name).width <= room) || "";

  // plate gives text on hatching a quiet ground.
  function plate(ctx, colours, name, x, y, h) {
    if (!name) return;
    const ink = ctx.fillStyle;
    ctx.fillStyle = colours.panel;
    ctx.fillRect(x, y + 2, ctx.measureText(name).width + 3, h - 4);
    ctx.fillStyle = ink;
  }

  // log draws what a replica took (▲), applied (●), and of snapshots (■), each
  // with its index, and how far it had applied where the view begins.
  function log(scene, lane, replica) {
    const { ctx, colours, layout, x } = scene;
    const y = lane.top + layout.rail.cut + layout.rail.role;
    const h = layout.rail.log;
    const mid = y + h / 2;
    const marks = scene.model.marks[replica];
    const [a, b] = x.domain();
    const first = upTo(marks, a, (mark) => mark.t);
    ctx.font = font(10);
    ctx.textBaseline = "middle";
    let free = layout.gutter;
    let lastPixel = -9;
    for (let i = first; i < marks.length && marks[i].t <= b; i++) {
      const mark = marks[i];
      const px = x(mark.t);
      if (mark.kind === "boot" || mark.kind === "halt") {
        life(scene, mark, px, lane);
        continue;
      }
      if (h === 0 || px - lastPixel < 0.7 || x.isFolded(mark.t)) continue;
      lastPixel = px;
      ctx.fillStyle = mark.kind === "start" ? colours.accent : mark.kind === "apply" ? colours.ok : colours.ink;
      drawMark(ctx, mark.kind, px, mid);
      scene.boxes.push({ x0: px - 4, x1: px + 4, y0: y, y1: y + h, item: { mark, replica } });
      if (!mark.index) continue;
      const label = String(mark.index);
      const w = ctx.measureText(label).width;
      const next = i + 1 < marks.length ? x(marks[i + 1].t) : Infinity;
      if (px + 6 < free || next - px < w + 10) continue;
      ctx.fillStyle = colours.ink;
      ctx.font = font(10);
      ctx.fillText(label, px + 6, mid + 1);
      free = px + 8 + w;
    }
    if (h > 0) appliedSoFar(scene, marks, first, mid);
  }

  function appliedSoFar(scene, marks, first, mid) {
    for (let i = first - 1; i >= 0 && marks[i].kind !== "boot"; i--) {
      if (marks[i].kind !== "apply" && marks[i].kind !== "install") continue;
      const next = first < marks.length ? scene.x(marks[first].t) : Infinity;
      scene.ctx.font = font(10);
      scene.ctx.fillStyle = scene.colours.muted;
      text(scene.ctx, `applied ${marks[i].index}`, scene.layout.gutter + 4, mid + 1, next - scene.layout.gutter - 12);
      return;
    }
  }

  function drawMark(ctx, kind, x, y) {
    ctx.beginPath();
    if (kind === "start") {
      ctx.moveTo(x, y - 4);
      ctx.lineTo(x + 4, y + 3.5);
      ctx.lineTo(x - 4, y + 3.5);
    } else if (kind === "apply") {
      ctx.arc(x, y, 2.8, 0, 7);
    } else {
      ctx.rect(x - 3, y - 3, 6, 6);
    }
    ctx.fill();
  }

  // life marks the beginning and the end of an instance.
  function life(scene, mark, px, lane) {
    const { ctx, colours } = scene;
    ctx.strokeStyle = mark.kind === "halt" ? colours.bad : colours.ok;
    ctx.lineWidth = 2;
    line(ctx, px, lane.top, px, lane.bottom);
    scene.boxes.push({ x0: px - 3, x1: px + 3, y0: lane.top, y1: lane.bottom, item: { mark, replica: mark.from } });
  }

  // delay draws the wait before a lock that the failure needs, below the rail of its replica.
  function delay(scene) {
    const { ctx, colours, layout, x } = scene;
    const mark = scene.model.delay;
    const lane = mark && (layout.lanes[mark.from] ?? (mark.from < 0 && layout.lanes.findLast(Boolean)));
    if (!lane) return;
    const label = `${mark.from < 0 ? `an unknown ${scene.model.noun}` : "a goroutine"} ${mark.text}`;
    const [x0, x1] = [x((mark.since ?? 0) / raftcheck.format.ns), x(mark.t)];
    if (x1 < layout.gutter || x0 > scene.width) return;
    ctx.font = font(11, 700);
    ctx.textBaseline = "middle";
    const width = ctx.measureText(label).width + 6;
    const left = Math.max(layout.gutter, Math.min(x1 - 4, scene.width) - width);
    const y = lane.bottom;
    ctx.fillStyle = colours["bad-soft"];
    ctx.fillRect(left, y, width, 14);
    ctx.fillStyle = colours.bad;
    ctx.fillRect(x0, y - 4, Math.max(2, x1 - x0), 4);
    ctx.fillText(label, left + 3, y + 8);
    scene.boxes.push({ x0: left, x1: left + width, y0: y - 4, y1: y + 14, label, item: { mark, replica: mark.from } });
  }

  // flags draws a line over all lanes for each time that matters.
  function flags(scene) {
    const { colours, model } = scene;
    const { wrong, moment, progress, parts } = model;
    const all = [
      wrong && [wrong.t, "▶ first invalid message", colours.bad],
      moment && [moment.t, progress ? "deadline" : "⚑ failure", colours.bad],
      progress && [progress.t, "⚑ last progress", colours.ok],
      parts !== undefined && [parts, "runs diverge", colours.ink],
    ];
    const taken = [];
    for (const one of all.filter(Boolean)) flag(scene, ...one, taken);
  }

  // flag draws a line at a time, and its label on the side that is free. It adds the label to taken.
  function flag(scene, t, label, colour, taken) {
    const { ctx, colours, layout } = scene;
    const px = Math.round(scene.x(t)) + 0.5;
    if (px < layout.gutter || px > scene.width) return;
    ctx.strokeStyle = colour;
    ctx.lineWidth = 1.5;
    ctx.setLineDash([6, 4]);
    line(ctx, px, layout.axis, px, layout.height - 18);
    ctx.setLineDash([]);
    ctx.font = font(11, 700);
    ctx.textBaseline = "middle";
    const w = ctx.measureText(label).width + 10;
    const isInView = (left) => left >= layout.gutter && left + w <= scene.width;
    const isFree = (left) => isInView(left) && taken.every(([x0, x1]) => left >= x1 || left + w <= x0);
    const left = [px - w / 2, px, px - w].find(isFree) ?? Math.min(px, scene.width - w);
    taken.push([left, left + w]);
    ctx.fillStyle = colour;
    ctx.fillRect(left, 1, w, layout.flags - 1);
    ctx.fillStyle = colours.panel;
    ctx.fillText(label, left + 5, 10);
  }

  // facts numbers what contradicts each other, as the text does.
  function facts(scene) {
    scene.model.moment?.facts.forEach((fact, i) => drawFact(scene, fact, i));
    contradiction(scene);
    if (!scene.layout.chart) path(scene);
  }

  // path numbers the steps of these operations below their replicas, side by side where they are too close.
  function path(scene) {
    const ends = new Map(); // by replica, where the latest badge is
    scene.model.moment?.path.forEach((fact, i) => {
      const lane = scene.layout.lanes[fact.replica];
      if (!lane) return;
      const number = i + 1;
      const px = Math.max(scene.x(fact.t), (ends.get(lane) ?? -Infinity) + radiusOf(number) + 1);
      ends.set(lane, px + radiusOf(number));
      badge(scene, px, lane.bottom + 7, number, { fact, number }, scene.colours.accent);
    });
  }

  // contradiction numbers the operations that contradict each other: at the call, and at the replica that answered.
  // The numbers are side by side where they are too close.
  function contradiction(scene) {
    const { x, layout } = scene;
    const ends = new Map(); // by row, where the latest badge is
    function number(op, t, y) {
      const px = Math.max(x(t), (ends.get(y) ?? -Infinity) + radiusOf(`#${op.id}`) + 1);
      ends.set(y, px + radiusOf(`#${op.id}`));
      badge(scene, px, y, `#${op.id}`, { operation: op });
    }
    const bad = layout.operations.filter((op) => op.bad);
    if (layout.chart) return bad.forEach((op) => number(op, op.t0, layout.chart.bottom + 3));
    for (const op of bad) number(op, op.t0, op.y + op.h / 2);
    const answered = bad.filter((op) => op.outcome === "done" && layout.lanes[op.replica]);
    for (const op of answered.sort((a, b) => a.t1 - b.t1)) number(op, op.t1, layout.lanes[op.replica].top - 5);
  }

  function drawFact(scene, fact, i) {
    const lane = scene.layout.lanes[fact.replica];
    if (!lane) return;
    badge(scene, scene.x(fact.t), lane.top - 5, i + 1, { fact, number: i + 1 });
  }

  const radiusOf = (sign) => 5 + 4 * String(sign).length;

  function badge(scene, px, y, sign, item, colour = scene.colours.bad) {
    const { ctx, colours } = scene;
    const r = radiusOf(sign);
    ctx.fillStyle = colour;
    ctx.strokeStyle = colours.panel;
    ctx.lineWidth = 2;
    ctx.beginPath();
    ctx.roundRect(px - r, y - 9, 2 * r, 18, 9);
    ctx.fill();
    ctx.stroke();
    ctx.fillStyle = colours.panel;
    ctx.font = font(11, 700);
    ctx.textAlign = "center";
    ctx.fillText(String(sign), px, y + 1);
    ctx.textAlign = "left";
    scene.boxes.push({ x0: px - r, x1: px + r, y0: y - 9, y1: y + 9, item });
  }

  // selection draws where the selected step is.
  function selection(scene) {
    const { selected } = scene;
    if (!selected) return;
    const { ctx, colours, layout } = scene;
    const px = Math.round(scene.x(selected.t)) + 0.5;
    ctx.strokeStyle = colours.accent;
    ctx.lineWidth = 1.5;
    line(ctx, px, layout.axis - 6, px, layout.height);
    const lane = layout.lanes[selected.lane];
    if (lane) {
      ctx.lineWidth = 2.5;
      ctx.strokeRect(px - 7, lane.top - 3, 14, layout.railHeight + 6);
    }
    const flight = selected.flight;
    if (!flight || !raftcheck.arrows.visible(scene, flight)) return;
    const p = raftcheck.arrows.ends(scene, flight);
    ctx.lineWidth = 2.5;
    line(ctx, p.x0, p.y0, p.x1, p.y1);
  }

  function names(scene) {
    const { ctx, colours, layout } = scene;
    ctx.strokeStyle = colours.line;
    ctx.lineWidth = 1;
    line(ctx, layout.gutter - 0.5, 0, layout.gutter - 0.5, layout.height);
    ctx.textBaseline = "middle";
    ctx.fillStyle = colours.muted;
    ctx.font = font(11);
    text(ctx, "time", 10, layout.flags + 9, 70);
    if (scene.shown.kinds.has("faults")) text(ctx, "faults", 10, layout.faults + 7, 80);
    for (const row of layout.clients) text(ctx, `client ${row.client}`, 10, row.top + 8, 84);
    layout.groups.forEach((y, group) => {
      line(ctx, 0, y - 14.5, scene.width, y - 14.5);
      ctx.fillStyle = colours.ink;
      ctx.font = font(13, 700);
      text(ctx, `group ${group}`, 10, y, 90);
    });
    layout.lanes.forEach((lane, i) => {
      ctx.fillStyle = colours.ink;
      ctx.font = font(13, 600);
      text(ctx, `${scene.model.noun} ${i}`, 10, lane.top + layout.rail.cut + layout.rail.role / 2 + 1, 90);
      ctx.fillStyle = colours.muted;
      ctx.font = font(10);
      if (layout.rail.log > 0) text(ctx, "log", 10, lane.bottom - layout.rail.output - 6, 70);
      if (layout.rail.output > 0) text(ctx, "output", 10, lane.bottom - 6, 70);
    });
  }

  return { draw, delay, flags, facts, selection, names };
})();
