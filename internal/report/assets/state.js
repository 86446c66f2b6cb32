"use strict";
// The state of the replicas at a time, as far as their messages and the results of their methods show it.
raftcheck.state = (() => {
  const { el, seconds } = raftcheck.format;
  const message = /^(\S+) T(\d+)(?: \w+ (\d+)\/(\d+))?(?: \+\d+)?(?: c(\d+))?/; // the field Short of an event

  // at returns the states after all events up to a time. A log has the terms by index, with holes for unknown entries.
  function at(model, t) {
    const blank = () => ({ role: "down", term: 0, votes: new Set(), log: [], commit: 0, offered: 0, applied: 0, lines: [] });
    const all = Array.from({ length: model.replicas }, blank), leaderLogs = new Map();
    for (const e of model.events) {
      if (e.t > t) break;
      const r = all[e.f], [, kind, ...numbers] = message.exec(e.s) || [], [term, index, indexTerm, commit] = numbers.map((n) => Number(n || 0));
      if (!r) continue;
      if (e.k === "boot") Object.assign(r, { role: "follower", commit: 0, offered: 0, applied: 0 });
      if (e.k === "halt") r.role = "down";
      if (e.k === "wiped") all[e.f] = blank();
      if (e.k === "log") r.lines.push(e.x);
      if (e.k === "start") put(r.log, e.i, e.term);
      if (["apply", "members", "install", "restored"].includes(e.k)) r.applied = e.i;
      if (e.k === "state") enter(r, e.term || 0, e.lead ? "leader" : r.role === "leader" && "follower");
      if (e.k === "deliver" && kind === "append") all[e.to].offered = commit;
      if (e.k !== "send" || !kind || term < r.term || r.role === "down") continue;
      const key = `${model.group(e.f)} ${term}`;
      enter(r, term, { "vote?": "candidate", append: "leader", granted: "follower", accepted: "follower", rejected: "follower" }[kind]);
      if (kind === "vote?" || kind === "granted") r.votes.add(kind === "granted" ? e.to : e.f);
      if (kind === "vote?") r.log.length = index + 1;
      if (indexTerm) put(r.log, index, indexTerm);
      if (e.terms) e.terms.split(" ").forEach((entryTerm, i) => put(r.log, index + 1 + i, Number(entryTerm)));
      if (kind === "append") leaderLogs.set(key, r.log);
      r.commit = Math.max(r.commit, commit, Math.min(r.offered, e.i || 0));
      const log = leaderLogs.get(key) || []; // up to the index that a follower acknowledges, it has the log of the leader
      put(r.log, e.i, log[e.i]);
      for (let i = e.i - 1; log[i] && r.log[i] !== log[i]; i--) r.log[i] = log[i];
    }
    return all;
  }

  function enter(r, term, role) {
    if (term !== r.term) Object.assign(r, { term, role: "follower", votes: new Set(), log: r.log.slice() });
    r.role = role || r.role;
  }

  // put sets an entry. If it replaces another one, the entries after it are deleted.
  function put(log, index, term) {
    if (!term || log[index] === term) return;
    if (log[index]) log.length = index;
    log[index] = term;
  }

  // describe returns the end of a log, such as "1–3: T1, 4: T2".
  function describe(log) {
    const parts = [];
    log.forEach((term, i) => { if (log[i - 1] === term) parts.at(-1).to = i; else parts.push({ from: i, to: i, term }); });
    return (parts.length > 4 ? "… " : "") + parts.slice(-4).map((p) => `${p.from}${p.to > p.from ? "–" + p.to : ""}: T${p.term}`).join(", ");
  }

  function table(model, t) {
    const row = (cell, cells) => el("tr", {}, cells.map((c) => el(cell, {}, c || "–")));
    const { read = 0, sent = 0 } = model.run.messages || {}; // without the messages, overwritten entries would stay
    return el("table", {}, row("th", [`At ${seconds(t)}`, "Role", "Term", "Voted for", "Log", "Commit", "Applied", "Last printed lines"]),
      at(model, t).map((r, i) => row("td", [model.name(i), r.role, r.term, [...r.votes].join(" and "), read < sent / 2 ? "?" : describe(r.log), Math.max(r.commit, r.applied), r.applied, r.lines.slice(-2).join("\n")])));
  }

  return { table };
})();
