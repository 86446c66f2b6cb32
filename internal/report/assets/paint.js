"use strict";
// Paint draws what is in view on a canvas. It keeps the boxes of what it drew
// for the pointer to find.
raftcheck.paint = (() => {
  const { upTo } = raftcheck.model;
  const font = (size, weight) => `${weight || 400} ${size}px system-ui, "Segoe UI", "DejaVu Sans", sans-serif`;
  const long = 0.5; // seconds; flights that took longer are looked for separately
  const labelsBelow = 220; // flights in view up to which they get labels
  const glyphsBelow = 1200; // and heads and marks of every kind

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
    lanes(scene);
    if (scene.shown.kinds.has("faults")) faults(scene);
    if (scene.shown.kinds.has("clients")) clients(scene);
    flights(scene);
    raftcheck.paint.rails(scene);
    raftcheck.paint.moment(scene);
    raftcheck.paint.wrongStep(scene);
    raftcheck.paint.selection(scene);
    ctx.restore();
    raftcheck.paint.names(scene);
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
    const [a, b] = x.domain();
    const step = x.step(80);
    const digits = Math.max(0, Math.min(9, Math.ceil(-Math.log10(step) - 1e-9)));
    ctx.font = font(11);
    ctx.textAlign = "center";
    ctx.textBaseline = "middle";
    for (let i = Math.max(0, Math.ceil(a / step)); i * step <= b; i++) {
      const px = Math.round(x(i * step)) + 0.5;
      if (px < layout.gutter + 18) continue;
      ctx.strokeStyle = colours.line;
      ctx.lineWidth = 1;
      line(ctx, px, layout.axis - 4, px, layout.height);
      ctx.fillStyle = colours.muted;
      ctx.fillText((i * step).toFixed(digits) + "s", px, layout.axis / 2);
    }
    ctx.textAlign = "left";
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

  // faults alternate between two rows, so that each has room up to the next but
  // one.
  function faults(scene) {
    const { ctx, x, colours, layout, model } = scene;
    ctx.font = font(11);
    ctx.textBaseline = "middle";
    const [a, b] = x.domain();
    const first = upTo(model.faults, a, (fault) => fault.t);
    if (first > 0) earlierFault(scene, first);
    for (let i = first; i < model.faults.length && model.faults[i].t <= b; i++) {
      const fault = model.faults[i];
      const px = x(fault.t);
      const y = layout.faults + (i % 2) * layout.faultRow + 7;
      ctx.fillStyle = colours.warn;
      diamond(ctx, px, y, 4);
      const next = i + 2 < model.faults.length ? x(model.faults[i + 2].t) : Infinity;
      ctx.fillStyle = colours.ink;
      const beside = fault.t - model.faults[i - 2]?.t < 1e-6 && model.faults[i - 2];
      const label = beside ? `${beside.text}, ${fault.text}` : fault.text;
      const room = Math.min(next - px - 18, scene.width - px - 12, 400);
      const width = text(ctx, label, px + 8, y, room) ? Math.min(room, ctx.measureText(label).width) : 0;
      scene.boxes.push({ x0: px - 6, x1: px + 6 + width, y0: y - 7, y1: y + 6, item: { fault: beside || fault } });
      ctx.strokeStyle = colours.warn;
      ctx.globalAlpha = 0.35;
      line(ctx, Math.round(px) + 0.5, y + 5, Math.round(px) + 0.5, layout.height);
      ctx.globalAlpha = 1;
    }
  }

  // earlierFault says what the latest fault before the view was, if there is
  // room for it.
  function earlierFault(scene, first) {
    const { ctx, x, colours, layout, model } = scene;
    const fault = model.faults[first - 1];
    const row = (first - 1) % 2;
    const next = model.faults[first + 1] ? x(model.faults[first + 1].t) : Infinity;
    ctx.fillStyle = colours.muted;
    text(
      ctx,
      `◂ ${fault.t.toFixed(3)}s ${fault.text}`,
      layout.gutter + 5,
      layout.faults + row * layout.faultRow + 7,
      Math.min(next, scene.width) - layout.gutter - 16,
    );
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
    const { ctx, x, colours, model } = scene;
    const [a, b] = x.domain();
    ctx.textBaseline = "middle";
    for (const op of model.operations) {
      if (op.t0 > b) break;
      const px0 = x(op.t0);
      const px1 = Math.max(x(op.t1), px0 + 3);
      if (op.t0 < a && px1 < scene.layout.gutter) continue;
      operation(ctx, colours, op, px0, px1, x, scene.layout.gutter);
      scene.boxes.push({ x0: px0, x1: px1, y0: op.y, y1: op.y + op.h, item: { operation: op } });
    }
  }

  function operation(ctx, colours, op, px0, px1, x, gutter) {
    const mid = op.y + op.h / 2;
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
    if (op.h < 12 || (op.overlaps && !op.bad)) return;
    const from = Math.max(px0, gutter) + (op.bad ? 14 : 5);
    let label = op.input + (op.outcome === "done" ? " " + op.answer : op.outcome === "unknown" ? " ?" : " never");
    if (op.index) label += ` @${op.index}`;
    ctx.font = font(11, op.bad ? 700 : 400);
    ctx.fillStyle = op.bad ? colours.bad : colours.ink;
    text(ctx, label, from, mid + 1, px1 - from - 3);
  }

  // inView calls visit with every flight that is at least partly in view.
  function inView(scene, visit) {
    const all = scene.model.flights;
    const [a, b] = scene.x.domain();
    if (!scene.model.longFlights) scene.model.longFlights = all.filter((flight) => flight.t1 - flight.t0 > long);
    for (const flight of scene.model.longFlights) if (flight.t0 < a - long && flight.t1 >= a) visit(flight);
    for (let i = upTo(all, a - long, (flight) => flight.t0); i < all.length && all[i].t0 <= b; i++)
      if (all[i].t1 >= a || all[i].how !== "deliver") visit(all[i]);
  }

  const visible = (scene, flight) =>
    scene.shown.kinds.has(flight.group) &&
    scene.layout.lanes[flight.from] &&
    scene.layout.lanes[flight.to] &&
    flight.from !== flight.to;

  // ends returns the two points of a flight's line.
  function ends(scene, flight) {
    const from = scene.layout.lanes[flight.from];
    const to = scene.layout.lanes[flight.to];
    const down = flight.from < flight.to;
    const p = {
      x0: scene.x(flight.t0),
      y0: down ? from.bottom : from.top,
      x1: scene.x(flight.t1),
      y1: down ? to.top : to.bottom,
    };
    if (flight.how === "deliver" || flight.how === "down") return p;
    // It ends between the lanes: a stub, at least as long as can be seen.
    const part = Math.min(30, 0.6 * Math.abs(p.y1 - p.y0));
    p.x1 = Math.max(p.x1, p.x0 + 9);
    p.y1 = p.y0 + (down ? part : -part);
    return p;
  }

  // isFine reports whether a message arrived, or was under way when the run ended.
  const isFine = (flight) => flight.how === "deliver" || flight.how === "open";

  function flights(scene) {
    const { ctx, colours } = scene;
    const shown = [];
    inView(scene, (flight) => visible(scene, flight) && shown.push(flight));
    scene.inView = shown.length;
    const styles = [
      {
        pick: (flight) => isFine(flight) && !flight.late && flight.copies < 2 && !flight.reply,
        colour: colours.msg,
        width: 1,
        dash: [],
      },
      {
        pick: (flight) => isFine(flight) && !flight.late && flight.copies < 2 && flight.reply,
        colour: colours.msg,
        width: 1,
        dash: [2, 3],
      },
      {
        pick: (flight) => isFine(flight) && (flight.late || flight.copies > 1),
        colour: colours.warn,
        width: 1.5,
        dash: [7, 3],
      },
      { pick: (flight) => !isFine(flight), colour: colours.bad, width: 1.25, dash: [] },
    ];
    const dense = shown.length > glyphsBelow;
    for (const style of styles) {
      const drawn = dense ? thin(scene, shown.filter(style.pick)) : shown.filter(style.pick);
      ctx.strokeStyle = ctx.fillStyle = style.colour;
      ctx.lineWidth = style.width;
      ctx.globalAlpha = dense ? 0.45 : 0.9;
      ctx.setLineDash(dense ? [] : style.dash);
      ctx.beginPath();
      for (const flight of drawn) {
        const p = ends(scene, flight);
        ctx.moveTo(p.x0, p.y0);
        ctx.lineTo(p.x1, p.y1);
      }
      ctx.stroke();
      ctx.setLineDash([]);
      ctx.globalAlpha = 1;
      if (!dense) for (const flight of drawn) glyph(scene, flight, ends(scene, flight));
    }
    if (shown.length <= labelsBelow) flightLabels(scene, shown);
  }

  // thin leaves out flights that would be drawn on top of each other.
  function thin(scene, list) {
    const seen = new Set();
    const n = scene.model.replicas;
    return list.filter((flight) => {
      const key =
        (Math.round(scene.x(flight.t0)) * 8192 + Math.min(8191, Math.round(scene.x(flight.t1) - scene.x(flight.t0)))) *
          n *
          n +
        flight.from * n +
        flight.to;
      if (seen.has(key)) return false;
      seen.add(key);
      return true;
    });
  }

  // glyph ends a flight: an arrow head, ✕ for lost, ⊣ for a cut link, ○ for a
  // replica that is down, ▯ for held back, ×2 for a copy.
  function glyph(scene, flight, p) {
    if (flight.how === "open") return;
    const { ctx } = scene;
    const angle = Math.atan2(p.y1 - p.y0, p.x1 - p.x0);
    ctx.save();
    ctx.translate(p.x1, p.y1);
    ctx.rotate(angle);
    ctx.beginPath();
    if (flight.how === "deliver") {
      ctx.moveTo(0, 0);
      ctx.lineTo(-7, 3);
      ctx.lineTo(-7, -3);
      ctx.fill();
    } else {
      if (flight.how === "cut") {
        ctx.moveTo(0, -5);
        ctx.lineTo(0, 5);
      } else if (flight.how === "down") {
        ctx.arc(-4, 0, 4, 0, 7);
      } else if (flight.how === "lost") {
        ctx.moveTo(-4, -4);
        ctx.lineTo(4, 4);
        ctx.moveTo(4, -4);
        ctx.lineTo(-4, 4);
      } else {
        ctx.rect(-2, -4, 4, 8);
      }
      ctx.stroke();
    }
    ctx.restore();
    if (flight.how === "deliver" && (flight.copies > 1 || flight.late)) {
      ctx.font = font(10, 600);
      ctx.textBaseline = "middle";
      ctx.fillText(
        [flight.copies > 1 && `×${flight.copies}`, flight.late && "late"].filter(Boolean).join(" "),
        p.x1 + 4,
        p.y1 + (p.y1 > p.y0 ? -8 : 8),
      );
    }
  }

  // flightLabels names the messages where there is room.
  function flightLabels(scene, shown) {
    const { ctx, colours } = scene;
    const taken = [];
    ctx.font = font(10);
    ctx.textBaseline = "middle";
    for (const flight of shown) {
      if (flight.reply) continue;
      const p = ends(scene, flight);
      const method = flight.method.slice(flight.method.lastIndexOf(".") + 1);
      const w = ctx.measureText(method).width;
      const x = p.x0 + 6;
      const y = p.y0 + (p.y1 > p.y0 ? 9 : -9);
      if (taken.some((t) => x < t.x1 + 4 && x + w > t.x0 - 4 && Math.abs(y - t.y) < 11)) continue;
      taken.push({ x0: x, x1: x + w, y });
      ctx.fillStyle = colours.panel;
      ctx.globalAlpha = 0.85;
      ctx.fillRect(x - 2, y - 6, w + 4, 12);
      ctx.globalAlpha = 1;
      ctx.fillStyle = isFine(flight) ? colours.muted : colours.bad;
      ctx.fillText(method, x, y);
    }
  }

  return { frame, readColours, ends, inView, visible, line, text, font, diamond };
})();
