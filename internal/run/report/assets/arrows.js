"use strict";
// Arrows are the messages between the rails, and their labels.
raftcheck.arrows = (() => {
  const { upTo } = raftcheck.model;
  const { font, line } = raftcheck.paint;
  const long = 0.5; // seconds; flights that took longer are looked for separately
  const detailsBelow = 16; // flights in view up to which their labels have all details
  const labelsBelow = 220; // and up to which they get labels
  const glyphsBelow = 1200; // and heads and marks of every kind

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
    !scene.layout.chart &&
    scene.shown.kinds.has(flight.group) &&
    scene.layout.lanes[flight.from] &&
    scene.layout.lanes[flight.to] &&
    flight.from !== flight.to &&
    !isFolded(scene, flight);

  // isFolded reports whether a message was sent in a fold, and does not arrive at one of the steps in view.
  const isFolded = ({ x, width }, { t0, t1 }) => x.isFolded(t0) && (x.isFolded(t1) || x(t1) > width);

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
    // A run often ends before its invalid message arrives.
    if (flight.how === "open" && scene.model.stressed.includes(flight))
      return { ...p, x1: scene.x(scene.model.end) + 30 };
    // It ends between the lanes: a stub, at least as long as can be seen.
    const isFar = Math.abs(flight.to - flight.from) > 1;
    const part = scene.layout.gap * (isFar ? 0.62 : 0.3);
    return { ...p, x1: Math.max(p.x1, p.x0 + (isFar ? 7 : 14)), y1: p.y0 + (down ? part : -part), isStub: true };
  }

  // isFine reports whether a message arrived, or was under way when the run ended.
  const isFine = (flight) => flight.how === "deliver" || flight.how === "open";

  // draw draws the messages in view, and returns them.
  function draw(scene) {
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
      const drawn = shown.filter(style.pick);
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
    return shown;
  }

  // glyph ends a flight: an arrow head, ✕ for lost, ⊣ for a cut link, ○ for a
  // replica that is down, ▯ for held back.
  function glyph(scene, flight, p, size = 1) {
    if (flight.how === "open" && p.isStub) return;
    const { ctx } = scene;
    const angle = Math.atan2(p.y1 - p.y0, p.x1 - p.x0);
    ctx.save();
    ctx.translate(p.x1, p.y1);
    ctx.rotate(angle);
    ctx.scale(size, size);
    ctx.beginPath();
    if (isFine(flight)) {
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
  }

  // tags marks the arrivals of late and duplicated messages where there is room, the late ones first.
  function tags(scene, flights) {
    if (flights.length > labelsBelow) return;
    const { ctx, colours } = scene;
    const unusual = flights.filter((flight) => flight.how === "deliver" && (flight.copies > 1 || flight.late));
    ctx.font = font(10, 600);
    ctx.textBaseline = "middle";
    ctx.fillStyle = colours.warn;
    for (const flight of unusual.sort((a, b) => b.late - a.late)) {
      const label = [flight.copies > 1 && `×${flight.copies}`, flight.late && "late"].filter(Boolean).join(" ");
      const p = ends(scene, flight);
      const y = p.y1 + (p.y1 > p.y0 ? -8 : 8);
      const box = { x0: p.x1 + 4, x1: p.x1 + 4 + ctx.measureText(label).width, y0: y - 5, y1: y + 5 };
      if (!isFree(scene, box)) continue;
      ctx.fillText(label, box.x0, y);
      scene.boxes.push({ ...box, isKeptFree: true, item: { flight } });
    }
  }

  // contradiction draws the first invalid message and those that it contradicts, over all other arrows.
  function contradiction(scene) {
    const { ctx, colours } = scene;
    const messages = (scene.model.wrong?.messages ?? []).filter(({ flight }) => flight && visible(scene, flight));
    const colourOf = (sign) => (sign === "▶" ? colours.bad : colours.warn);
    for (const { flight, sign } of messages) {
      const p = ends(scene, flight);
      for (const [style, width] of [
        [colours.panel, 8],
        [colourOf(sign), 3.5],
      ]) {
        ctx.strokeStyle = ctx.fillStyle = style;
        ctx.lineWidth = width;
        line(ctx, p.x0, p.y0, p.x1, p.y1);
      }
      ctx.lineWidth = 1.5;
      glyph(scene, flight, p, 2);
      for (let part = 0; part <= 1; part += 0.1) {
        const [x, y] = [p.x0 + part * (p.x1 - p.x0), p.y0 + part * (p.y1 - p.y0)];
        scene.boxes.push({ x0: x - 1, x1: x + 1, y0: y - 3, y1: y + 3, isKeptFree: true, item: { flight } });
      }
    }
    for (const { flight, sign } of messages) {
      const p = ends(scene, flight);
      const text = `${sign} ${flight.from} → ${flight.to} ${flight.name}`;
      ctx.font = font(13, 700);
      const boxes = placesFor(scene, p, ctx.measureText(text).width + 14, 21, true);
      const box = boxes.find((box) => isFree(scene, box)) ?? boxes[0];
      if (!box) continue;
      ctx.fillStyle = colourOf(sign);
      ctx.beginPath();
      ctx.roundRect(box.x0, box.y0, box.x1 - box.x0, box.y1 - box.y0, 5);
      ctx.fill();
      ctx.fillStyle = colours.panel;
      ctx.fillText(text, box.x0 + 7, box.y0 + 11.5);
      scene.boxes.push({ ...box, label: text, item: { flight, sign } });
    }
  }

  // labels names the messages where there is room, those of the focus first.
  function labels(scene, flights) {
    if (flights.length > labelsBelow) return;
    const { ctx, colours, model } = scene;
    const isInFocus = (flight) => model.stressed.includes(flight);
    const hasLabel = (flight) => model.wrong?.messages.some((message) => message.flight === flight);
    const rank = (flight) => (isInFocus(flight) ? 0 : flight.kind ? 1 : 2);
    const named = new Set(); // A broadcast gets one label, and so does a message that is lost again and again.
    ctx.textBaseline = "middle";
    for (const flight of flights.filter((other) => !hasLabel(other)).sort((a, b) => rank(a) - rank(b))) {
      const p = ends(scene, flight);
      const key = [flight.from, flight.name, p.isStub ? `to ${flight.to}` : flight.t0].join();
      if (named.has(key)) continue;
      const brief = flight.kind ? flight.name.split(" ").slice(0, 2).join(" ") : flight.name;
      const names = isInFocus(flight) || flights.length <= detailsBelow ? [flight.name, brief] : [brief];
      ctx.font = font(11, isInFocus(flight) ? 700 : 400);
      const choices = names.flatMap((name) => {
        const label = p.isStub ? `to ${flight.to}: ${name}` : name;
        return placesFor(scene, p, ctx.measureText(label).width + 4, 13, p.isStub).map((box) => ({ ...box, label }));
      });
      const box = choices.find((choice) => isFree(scene, choice));
      if (!box) continue;
      named.add(key);
      ctx.fillStyle = colours.panel;
      ctx.globalAlpha = 0.85;
      ctx.fillRect(box.x0, box.y0, box.x1 - box.x0, box.y1 - box.y0);
      ctx.globalAlpha = 1;
      ctx.fillStyle = !isFine(flight) ? colours.bad : isInFocus(flight) ? colours.ink : colours.muted;
      ctx.fillText(box.label, box.x0 + 2, box.y0 + 7);
      scene.boxes.push({ ...box, item: { flight } });
    }
  }

  // placesFor returns boxes for the label of an arrow, the best first. They are on the arrow or beside it, in the gap
  // next to the sender.
  function placesFor({ layout, width: right }, p, width, height, isBeside) {
    const { gap, gutter } = layout;
    const length = Math.abs(p.y1 - p.y0);
    const middle = p.isStub ? length : gap / 2;
    const distances = [0, -1, 1, -2, 2]
      .map((row) => middle + row * (height + 1))
      .filter((d, i) => i === 0 || (!p.isStub && d > height / 2 && d < gap - height / 2));
    return distances.flatMap((d) => {
      const x = p.x0 + ((p.x1 - p.x0) * d) / length;
      const y0 = p.y0 + Math.sign(p.y1 - p.y0) * d - height / 2;
      const lefts = isBeside ? [x + 14, x - 14 - width, x + 30, x - 30 - width] : [x - width / 2, x - width, x];
      const isInView = x >= gutter && x <= right;
      return (isInView ? lefts : [])
        .map((left) => Math.max(gutter + 2, Math.min(left, right - width - 2)))
        .map((x0) => ({ x0, x1: x0 + width, y0, y1: y0 + height }));
    });
  }

  // isFree reports whether a box covers no label and no marked message.
  function isFree(scene, { x0, x1, y0, y1 }) {
    const isCovered = (box) => x0 < box.x1 + 4 && x1 > box.x0 - 4 && y0 < box.y1 && y1 > box.y0;
    return !scene.boxes.some((box) => (box.label || box.isKeptFree) && isCovered(box));
  }

  return { draw, contradiction, tags, labels, ends, inView, visible };
})();
