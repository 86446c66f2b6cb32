"use strict";
// The layout says where things are, from top to bottom: flags, axis, faults, clients,
// replicas. It depends on the model, the filters and the height of the window, not on the view.
raftcheck.layout = (() => {
  const gutter = 84; // for the names on the left
  const overhang = 116; // for the roles after the last event
  const flags = 17;
  const axis = flags + 18;
  const faultRow = 15;
  const faultRows = 2;
  const strip = 13; // of a rail, for marks with a line of small text
  const gaps = { least: 20, most: 84, overview: 12 }; // between two replicas, where the messages are

  // make returns a layout that is at most room pixels high, unless its replicas would be too close.
  function make(model, shown, room, isOverview) {
    const hasLog = !isOverview && shown.kinds.has("log") && model.marks.flat().some((mark) => mark.index);
    const hasOutput = shown.kinds.has("output") && model.lines.some((lines) => lines.length > 0);
    const rail = { cut: 4, role: 20, log: hasLog ? strip : 0, output: hasOutput ? strip : 0 }; // from top to bottom
    const railHeight = rail.cut + rail.role + rail.log + rail.output;
    const layout = { gutter, flags, axis, rail, railHeight, faultRow, faults: axis, lanes: [], groups: [] };
    let y = axis + (shown.kinds.has("faults") ? faultRows * faultRow : 0);
    const visible = [...Array(model.replicas).keys()].filter((i) => shown.replicas.has(i));
    const below = 20;
    const rails = visible.length * (railHeight + gaps.overview) + (model.run.groups?.length ?? 0) * 14;
    layout.chart = isOverview && { top: y, bottom: Math.max(y + 170, room - below - rails - 2) };
    y = placeClients(layout, model, shown, isOverview ? layout.chart.bottom : y) + 14;
    const headings = model.run.groups ? new Set(visible.map((i) => model.group(i))).size * 14 : 0;
    const free = room - y - below - headings - visible.length * railHeight;
    layout.gap = Math.max(gaps.least, Math.min(gaps.most, Math.floor(free / Math.max(1, visible.length - 1))));
    if (isOverview) layout.gap = gaps.overview;
    for (const [n, i] of visible.entries()) {
      if (n > 0) y += layout.gap;
      const group = model.group(i);
      if (group !== undefined && !layout.groups[group]) {
        y += 14;
        layout.groups[group] = y - 12;
      }
      layout.lanes[i] = { top: y, bottom: y + railHeight };
      y += railHeight;
    }
    layout.height = y + below;
    return layout;
  }

  // placeClients gives a row to every client with an operation to show, or more where its operations overlap.
  // Operations that contradict each other are always shown.
  function placeClients(layout, model, shown, y) {
    layout.operations = model.operations.filter((op) => op.bad || shown.kinds.has("clients"));
    layout.clients = [];
    const clients = layout.chart ? [] : [...new Set(layout.operations.map((op) => op.client))];
    const hasOwnRows = layout.operations.length <= 4; // so that no label is cut
    const pitch = clients.length > 8 ? 13 : 20;
    for (const client of clients.sort((a, b) => a - b)) {
      const ends = []; // of the latest operation in each row of the client
      const top = y + 2;
      for (const op of layout.operations) {
        if (op.client !== client) continue;
        let row = hasOwnRows ? -1 : ends.findIndex((end) => end <= op.t0);
        if (row < 0) row = ends.length < 4 ? ends.length : ends.length - 1;
        op.overlaps = ends[row] > op.t0;
        ends[row] = op.t1;
        op.y = top + row * pitch;
        op.h = pitch - 3;
      }
      y += ends.length * pitch;
      layout.clients.push({ client, top });
    }
    return y;
  }

  return { make, gutter, overhang };
})();
