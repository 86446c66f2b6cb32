"use strict";
// Rails are the replicas' own strips: cuts on top, role and term, what was
// taken and applied; and what lies over all of them.
(() => {
  const { upTo } = raftcheck.model;
  const paint = raftcheck.paint;
  const { text, font, line } = paint;
  let hatch; // a pattern, made anew for each theme

  paint.names = names;
  paint.rails = rails;
  paint.moment = drawMoment;
  paint.wrongStep = wrongStep;
  paint.selection = selection;

  function rails(scene) {
    scene.layout.lanes.forEach((lane, i) => {
      cutBands(scene, lane, scene.model.cuts[i]);
      roleBands(scene, lane, i);
      log(scene, lane, i);
    });
  }

  // bands calls visit with every stretch in view and its pixels, clipped to the view.
  function bands(scene, list, visit) {
    const [a, b] = scene.x.domain();
    for (let i = upTo(list, a, (band) => band.t1); i < list.length && list[i].t0 <= b; i++) {
      const x0 = Math.max(scene.layout.gutter, scene.x(list[i].t0));
      const x1 = Math.min(scene.width, scene.x(list[i].t1));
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

  function cutBands(scene, lane, list) {
    const { ctx, colours, layout } = scene;
    bands(scene, list, (band, x0, x1) => {
      const y = lane.top;
      const h = layout.rail.cut;
      ctx.fillStyle = colours.warn;
      ctx.globalAlpha = band.full ? 0.45 : 0.25;
      ctx.fillRect(x0, y, x1 - x0, h);
      ctx.globalAlpha = 1;
      ctx.fillStyle = pattern(ctx, colours);
      ctx.fillRect(x0, y, x1 - x0, h);
      scene.boxes.push({ x0, x1, y0: y - 12, y1: y + h, item: { cut: band } });
      ctx.font = font(10, 600);
      ctx.textBaseline = "middle";
      const room = Math.min(x1 - x0 - 8, ctx.measureText(band.text).width);
      if (room < Math.min(70, ctx.measureText(band.text).width)) return;
      ctx.fillStyle = colours.panel;
      ctx.fillRect(x0 + 3, y - 11, room + 2, 12);
      ctx.fillStyle = colours.warn;
      text(ctx, band.text, x0 + 4, y - 5, room + 1);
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
      if (band.role === "down") {
        ctx.fillStyle = pattern(ctx, colours);
        ctx.fillRect(x0, y, x1 - x0, h);
      } else {
        ctx.globalAlpha = band.role === "leader" ? 1 : 0.22;
        ctx.fillStyle = colour;
        ctx.fillRect(x0, y, x1 - x0, h);
        ctx.globalAlpha = 1;
      }
      ctx.strokeStyle = band.role === "down" ? colours.muted : colour;
      ctx.lineWidth = 1;
      ctx.strokeRect(x0 + 0.5, y + 0.5, Math.max(0, x1 - x0 - 1), h - 1);
      ctx.font = font(11, band.role === "leader" ? 700 : 400);
      ctx.textBaseline = "middle";
      ctx.fillStyle = band.role === "leader" ? colours["on-term"] : colours.ink;
      const name = fitting(ctx, roleNames(band), x1 - x0 - 9);
      if (band.role === "down") plate(ctx, colours, name, x0 + 4, y, h);
      ctx.fillText(name, x0 + 5, y + h / 2 + 1);
      scene.boxes.push({ x0, x1, y0: y, y1: y + h, item: { role: band, replica } });
    });
  }

  // roleNames are what a stretch may be called, the longest first.
  function roleNames(band) {
    if (band.role === "leader") return [`★ leader, term ${band.term}`, `★ term ${band.term}`, `★${band.term}`, "★"];
    return band.role === "down" ? ["✕ down", "✕"] : [`term ${band.term}`, String(band.term)];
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
      if (!scene.shown.kinds.has("log") || px - lastPixel < 0.7) continue;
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
    if (scene.shown.kinds.has("log")) appliedSoFar(scene, marks, first, mid);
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
    ctx.font = font(10, 700);
    ctx.fillStyle = ctx.strokeStyle;
    ctx.fillText(mark.kind === "halt" ? "✕" : "▶", px + 3, lane.bottom - 7);
    scene.boxes.push({
      x0: px - 3,
      x1: px + 9,
      y0: lane.bottom - 15,
      y1: lane.bottom,
      item: { mark, replica: mark.from },
    });
  }

  // flag draws a line over all lanes at a time, and what it is beside its top.
  function flag(scene, t, label, leftwards, colour = scene.colours.bad, top = scene.layout.axis - 22) {
    const { ctx, colours, layout } = scene;
    const px = Math.round(scene.x(t)) + 0.5;
    ctx.strokeStyle = colour;
    ctx.lineWidth = 2;
    ctx.setLineDash([6, 4]);
    line(ctx, px, layout.axis - 6, px, layout.height);
    ctx.setLineDash([]);
    ctx.font = font(11, 700);
    ctx.textBaseline = "middle";
    const w = ctx.measureText(label).width + 10;
    const left = leftwards || px + w > scene.width ? px - w : px;
    ctx.fillStyle = colour;
    ctx.fillRect(left, top, w, 16);
    ctx.fillStyle = colours.panel;
    ctx.fillText(label, left + 5, top + 9);
  }

  // wrongStep draws the line of the first invalid message, and marks its message and those
  // that it is held against.
  function wrongStep(scene) {
    const { wrong, flights } = scene.model;
    const { ctx, colours } = scene;
    if (!wrong) return;
    flag(scene, wrong.t, "▶ first invalid message", true);
    for (const message of wrong.messages) {
      const flight = flights.find(({ id }) => id === message.datagram);
      if (!flight || !paint.visible(scene, flight)) continue;
      const p = paint.ends(scene, flight);
      const sign = message.wrong ? "▶" : "◆";
      ctx.strokeStyle = message.wrong ? colours.bad : colours.warn;
      ctx.lineWidth = 3;
      line(ctx, p.x0, p.y0, p.x1, p.y1);
      badge(scene, p.x0, p.y0, sign, { flight, sign }, ctx.strokeStyle);
    }
  }

  // drawMoment draws the line at which the property broke, and the facts.
  function drawMoment(scene) {
    const { moment } = scene.model;
    if (!moment) return;
    flag(scene, moment.t, "⚑ broke here", false);
    moment.facts.forEach((fact, i) => drawFact(scene, fact, i));
    if (scene.shown.kinds.has("clients")) contradiction(scene);
  }

  // contradiction numbers the operations that contradict each other, side by
  // side where they are too close.
  function contradiction(scene) {
    const ends = new Map(); // by row, where the latest badge is
    const bad = scene.model.operations.filter((op) => op.bad && op.t0 <= scene.x.domain()[1]);
    for (const op of bad) {
      const px = Math.max(scene.x(op.t0), (ends.get(op.y) ?? -99) + 19);
      ends.set(op.y, px);
      badge(scene, px, op.y + op.h / 2, op.bad, { operation: op });
    }
  }

  function drawFact(scene, fact, i) {
    const lane = scene.layout.lanes[fact.replica];
    if (!lane) return;
    badge(scene, scene.x(fact.t), lane.top + scene.layout.rail.cut + scene.layout.rail.role / 2, i + 1, {
      fact,
      number: i + 1,
    });
  }

  function badge(scene, px, y, sign, item, colour) {
    const { ctx, colours } = scene;
    ctx.fillStyle = colour || colours.bad;
    ctx.strokeStyle = colours.panel;
    ctx.lineWidth = 2;
    ctx.beginPath();
    ctx.arc(px, y, 9, 0, 7);
    ctx.fill();
    ctx.stroke();
    ctx.fillStyle = colours.panel;
    ctx.font = font(11, 700);
    ctx.textAlign = "center";
    ctx.fillText(String(sign), px, y + 1);
    ctx.textAlign = "left";
    scene.boxes.push({ x0: px - 9, x1: px + 9, y0: y - 9, y1: y + 9, item });
  }

  // selection draws where the selected step is, and where the run parts from another one.
  function selection(scene) {
    const { selected } = scene;
    if (scene.model.parts !== undefined)
      flag(scene, scene.model.parts, "the runs part", true, scene.colours.ink, scene.layout.height - 18);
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
    if (!flight || !paint.visible(scene, flight)) return;
    const p = paint.ends(scene, flight);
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
    text(ctx, "time", 10, layout.axis / 2, 80);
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
      text(ctx, `replica ${i}`, 10, lane.top + layout.rail.cut + layout.rail.role / 2 + 1, 90);
      ctx.fillStyle = colours.muted;
      ctx.font = font(10);
      text(ctx, "log", 10, lane.bottom - 7, 80);
    });
  }
})();
