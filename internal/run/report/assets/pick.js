"use strict";
// Pick finds the item under the pointer, and describes it.
raftcheck.pick = (() => {
  const { seconds, span, plural } = raftcheck.format;

  // at returns the item at a point of the canvas, or undefined.
  function at(scene, px, py) {
    if (px < scene.layout.gutter) return undefined;
    for (let i = scene.boxes.length - 1; i >= 0; i--) {
      const box = scene.boxes[i];
      if (px >= box.x0 - 1 && px <= box.x1 + 1 && py >= box.y0 && py <= box.y1) return box.item;
    }
    return flightAt(scene, px, py);
  }

  function flightAt(scene, px, py) {
    let best;
    let least = 6;
    raftcheck.arrows.inView(scene, (flight) => {
      if (!raftcheck.arrows.visible(scene, flight)) return;
      const d = distance(raftcheck.arrows.ends(scene, flight), px, py);
      if (d < least) [best, least] = [flight, d];
    });
    return best && { flight: best };
  }

  // distance is that of a point from a line's nearest point.
  function distance(p, x, y) {
    const dx = p.x1 - p.x0;
    const dy = p.y1 - p.y0;
    const part = Math.max(0, Math.min(1, ((x - p.x0) * dx + (y - p.y0) * dy) / (dx * dx + dy * dy || 1)));
    return Math.hypot(x - p.x0 - part * dx, y - p.y0 - part * dy);
  }

  // words returns a title, lines of text and a longer content for an item.
  function words(item, model) {
    const { flight, operation, role, cut, mark, fault, fact, fold } = item;
    if (flight) {
      return {
        title: `${model.name(flight.from)} → ${flight.to}: ${flight.name}`,
        lines: raftcheck.flights.describe(flight, model.noun),
        content: flight.content,
      };
    }
    if (operation) return { title: `#${operation.id} ${operation.input}`, lines: operationLines(operation, model) };
    if (role) {
      const name = raftcheck.state.roleName(model, role.role);
      const term = role.role === "down" ? "; its last term was" : " in term";
      return {
        title: `${model.name(item.replica)} is ${name}` + (model.showsRoles ? `${term} ${role.term}` : ""),
        lines: [`from ${seconds(role.t0)} to ${seconds(role.t1)}`, span(role.t1 - role.t0)],
      };
    }
    if (cut)
      return { title: cut.text, lines: [`from ${seconds(cut.t0)} to ${seconds(cut.t1)}`, span(cut.t1 - cut.t0)] };
    if (fold) {
      const title = `${span(fold.t1 - fold.t0)} with ${plural(fold.instants, "hidden step")}`;
      return { title, lines: ["Click to show them."] };
    }
    if (fault) return { title: fault.text, lines: [`fault at ${seconds(fault.t)}`] };
    if (fact)
      return {
        title: model.moment?.path.includes(fact) ? fact.text : `${model.name(fact.replica)} ${fact.text}`,
        lines: [`fact ${item.number}, at ${seconds(fact.t)}`],
      };
    const verb = {
      boot: "starts",
      halt: "goes down",
      start: "accepts",
      apply: "applies",
      snapshot: "takes a snapshot",
      install: "installs a",
      stall: "is delayed:",
      log: "prints:",
    }[mark.kind];
    return { title: `${model.name(item.replica)} ${verb} ${mark.text || ""}`.trim(), lines: [`at ${seconds(mark.t)}`] };
  }

  function operationLines(op, model) {
    const lines = [`client ${op.client}` + (op.replica >= 0 ? ` at ${model.noun} ${op.replica}` : "")];
    if (op.outcome === "done")
      lines.push(`${op.answer}`, `from ${seconds(op.t0)} to ${seconds(op.t1)}, ${span(op.t1 - op.t0)}`);
    if (op.outcome === "unknown") lines.push(`called at ${seconds(op.t0)}; it may have taken effect`);
    if (op.outcome === "never") lines.push(`called at ${seconds(op.t0)}; it did not take effect`);
    if (op.index)
      lines.push(`log index ${op.index}` + (op.point === undefined ? "" : `, first applied at ${seconds(op.point)}`));
    if (op.bad) lines.push("one of the conflicting operations");
    return lines;
  }

  return { at, words };
})();
