"use strict";
// The state of the replicas at a time, as far as their messages and the results of their methods show it.
raftcheck.state = (() => {
  const { el, seconds } = raftcheck.format;

  // at returns the states after all events up to a time. A log has the terms by index, with holes for unknown entries.
  function at(model, t) {
    const all = Array.from({ length: model.replicas }, blank);
    const leaderLogs = new Map(); // by group and term
    for (const e of model.events) {
      if (e.t > t) break;
      const replica = all[e.from];
      if (!replica) continue;
      switch (e.kind) {
        case "boot":
          Object.assign(replica, { role: "follower", commit: 0, offered: 0, applied: 0 });
          break;
        case "halt":
          replica.role = "down";
          break;
        case "wiped":
          all[e.from] = blank();
          break;
        case "log":
          replica.lines.push(e.text);
          break;
        case "start":
          put(replica.log, e.index, e.term);
          break;
        case "apply":
        case "members":
        case "install":
        case "restored":
          replica.applied = e.index || 0;
          break;
        case "state":
          enter(replica, e.term || 0, e.leader ? "leader" : replica.role === "leader" && "follower");
          break;
        case "deliver":
          if (e.raft?.kind === "AppendEntries") all[e.to].offered = e.raft.commit || 0;
          break;
        case "send":
          if (e.raft && e.raft.term >= replica.term && replica.role !== "down") {
            send(replica, e, leaderLogs, `${model.group(e.from)} ${e.raft.term}`);
          }
      }
    }
    return all;
  }

  // blank returns a replica with an empty disk. offered is the commit index in the last request that it received.
  function blank() {
    return { role: "down", term: 0, votes: new Set(), log: [], commit: 0, offered: 0, applied: 0, lines: [] };
  }

  // send updates a replica with what its message shows. key is that of the leader of its term in leaderLogs.
  function send(replica, { from, to, raft }, leaderLogs, key) {
    const { kind, term, entry = { index: 0, term: 0 }, terms = [], commit = 0, yes, acknowledged = 0 } = raft;
    const isVote = kind === "RequestVoteReply" && yes;
    const roles = { RequestVote: "candidate", AppendEntries: "leader", AppendEntriesReply: "follower" };
    enter(replica, term, isVote ? "follower" : roles[kind]);
    if (isVote) replica.votes.add(to);
    if (kind === "RequestVote") {
      replica.votes.add(from);
      replica.log.length = Math.max(0, entry.index + 1);
    }
    put(replica.log, entry.index, entry.term);
    terms.forEach((entryTerm, i) => put(replica.log, entry.index + 1 + i, entryTerm));
    if (kind === "AppendEntries") leaderLogs.set(key, replica.log);
    replica.commit = Math.max(replica.commit, commit, Math.min(replica.offered, acknowledged));
    // Up to the index that a follower acknowledges, it has the log of the leader.
    const log = leaderLogs.get(key) || [];
    if (acknowledged > 0) put(replica.log, acknowledged, log[acknowledged]);
    for (let i = acknowledged - 1; log[i] && replica.log[i] !== log[i]; i--) replica.log[i] = log[i];
  }

  function enter(replica, term, role) {
    if (term !== replica.term)
      Object.assign(replica, { term, role: "follower", votes: new Set(), log: replica.log.slice() });
    replica.role = role || replica.role;
  }

  // put sets an entry. If it replaces another one, the entries after it are deleted.
  function put(log, index, term) {
    if (!(term > 0) || index < 0 || log[index] === term) return;
    if (log[index]) log.length = index;
    log[index] = term;
  }

  // describe returns the end of a log, such as "1–3: T1, 4: T2".
  function describe(log) {
    const parts = [];
    log.forEach((term, i) => {
      if (log[i - 1] === term) parts.at(-1).to = i;
      else parts.push({ from: i, to: i, term });
    });
    const text = ({ from, to, term }) => `${from}${to > from ? "–" + to : ""}: T${term}`;
    return (parts.length > 4 ? "… " : "") + parts.slice(-4).map(text).join(", ");
  }

  function table(model, t) {
    const row = (cell, cells) =>
      el(
        "tr",
        {},
        cells.map((c) => el(cell, {}, c || "–")),
      );
    const { read = 0, sent = 0 } = model.run.messages || {};
    const areLogsKnown = read >= sent / 2; // without the messages, overwritten entries would stay
    const head = [`At ${seconds(t)}`, "Role", "Term", "Voted for", "Log", "Commit", "Applied", "Last printed lines"];
    const cells = (replica, i) => [
      model.name(i),
      replica.role,
      replica.term,
      [...replica.votes].join(" and "),
      areLogsKnown ? describe(replica.log) : "?",
      Math.max(replica.commit, replica.applied),
      replica.applied,
      replica.lines.slice(-2).join("\n"),
    ];
    const rows = at(model, t).map((replica, i) => row("td", cells(replica, i)));
    return el("table", {}, row("th", head), rows);
  }

  return { table };
})();
