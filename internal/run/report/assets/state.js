"use strict";
// The state of the replicas at a time, as far as their messages and the results of their methods show it.
// Nothing shows a whole log, so it is pieced together from messages as if the replica were correct. The table marks
// what a bug may have changed unseen.
raftcheck.state = (() => {
  const { el, seconds } = raftcheck.format;
  const maxParts = 4; // of a log in the table

  // at returns the states after all events up to a time. A log has the terms by index, with holes for unknown entries.
  // It calls visit after each event, with the state of its replica.
  function at(model, t, visit) {
    const all = Array.from({ length: model.replicas }, blank);
    const leaderLogs = new Map(); // by group and term
    for (const e of model.events) {
      if (e.t > t) break;
      const replica = all[e.from];
      if (!replica) continue;
      switch (e.kind) {
        case "boot":
          Object.assign(replica, { commit: 0, offered: 0, applied: 0, hasShownTerm: false });
          replica.role = model.showsRoles ? "follower" : "running";
          break;
        case "halt":
          replica.role = "down";
          replica.confirmed = 0;
          break;
        case "wiped":
          all[e.from] = { ...blank(), role: "down" };
          break;
        case "log":
          replica.lines.push(e.text);
          break;
        case "start":
          put(replica.log, e.index, e.term);
          replica.confirmed = e.index;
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
          if (e.raft && all[e.to]) receive(all[e.to], e.raft);
          break;
        case "send":
          if (e.raft && isCurrent(replica, e.raft)) {
            send(replica, e, leaderLogs, `${model.group(e.from)} ${e.raft.term}`);
          }
      }
      visit?.(e, all[e.from]);
    }
    return all;
  }

  // roles returns for each replica the stretches in which it had one role and term. So the bars of the timeline agree
  // with the table.
  function roles(model) {
    const all = Array.from({ length: model.replicas }, () => []);
    at(model, model.end, ({ from, t }, { role, term }) => {
      const last = all[from].at(-1);
      if (!role || (last?.role === role && last.term === term)) return;
      if (last) last.t1 = t;
      if (last?.t0 === t) all[from].pop();
      all[from].push({ role, term, t0: t, t1: model.end });
    });
    return all;
  }

  const areMessagesRead = ({ run: { messages } }) => !messages || messages.read >= messages.sent / 2;

  // roleName returns the name of a role. Only messages tell a follower from a candidate.
  const roleName = (model, role) => (role === "follower" && !areMessagesRead(model) ? "not leader" : role);

  // blank returns a replica of which nothing is known.
  function blank() {
    return {
      role: "",
      term: 0,
      hasShownTerm: false, // since it started
      votes: new Set(),
      log: [],
      confirmed: 0, // the last index that it has shown to have since it last crashed or got entries
      commit: 0,
      offered: 0, // the commit index of the last entries that it got
      leaderTerm: undefined, // and their term
      applied: 0,
      lines: [],
    };
  }

  // isCurrent reports whether a message shows the present state of its sender. A goroutine may send one of an old term,
  // but a lower term after a restart means that the replica has lost its term.
  const isCurrent = (replica, { term }) =>
    replica.role !== "down" && (term >= replica.term || (term > 0 && !replica.hasShownTerm));

  function receive(replica, { kind, term, commit = 0 }) {
    if (senders[kind] === "leader") replica.confirmed = 0;
    if (kind === "AppendEntries") Object.assign(replica, { offered: commit, leaderTerm: term });
  }

  // senders has the role that sends a kind of message.
  const senders = { RequestVote: "candidate", AppendEntries: "leader", InstallSnapshot: "leader" };

  // send updates a replica with what its message shows. key is that of the leader of its term in leaderLogs.
  function send(replica, { from, to, raft }, leaderLogs, key) {
    const { kind, term, entry = { index: 0, term: 0 }, terms = [], commit = 0, yes, acknowledged = 0 } = raft;
    const isVote = kind === "RequestVoteReply" && yes;
    const isLateRequest = kind === "RequestVote" && replica.role === "leader" && term === replica.term;
    if (isLateRequest) return;
    const hasLeader = kind === "AppendEntriesReply" && (yes || replica.leaderTerm === term);
    enter(replica, term, isVote || hasLeader ? "follower" : senders[kind]);
    if (isVote && term === 0) replica.votes.clear(); // Without a term in replies, two votes may belong to two terms.
    if (isVote) replica.votes.add(to);
    if (kind === "RequestVote") {
      replica.votes.add(from);
      replica.log.length = Math.max(0, entry.index + 1);
    }
    put(replica.log, entry.index, entry.term);
    terms.forEach((entryTerm, i) => put(replica.log, entry.index + 1 + i, entryTerm));
    replica.confirmed = Math.max(replica.confirmed, entry.index + terms.length, acknowledged);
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
    replica.hasShownTerm = true;
  }

  // put sets an entry. If it replaces another one, the entries after it are deleted.
  function put(log, index, term) {
    if (!(term > 0) || index < 0 || log[index] === term) return;
    if (log[index]) log.length = index;
    log[index] = term;
  }

  const assumed = (text) => el("span", { class: "assumed" }, `${text}?`);

  // describeLog returns the end of a replica's log, such as "1–3: T1, 4: T2?".
  function describeLog({ log, confirmed }) {
    const parts = [];
    log.forEach((term, i) => {
      if (log[i - 1] === term && i !== confirmed + 1) parts.at(-1).to = i;
      else parts.push({ from: i, to: i, term });
    });
    const text = ({ from, to, term }) => `${from}${to > from ? "–" + to : ""}: T${term}`;
    const element = (part) => (part.from > confirmed ? assumed(text(part)) : el("span", {}, text(part)));
    const shown = parts.slice(-maxParts).map((part, i) => [i > 0 && ", ", element(part)]);
    return parts.length > 0 && [parts.length > maxParts && "… ", shown];
  }

  // describeTerm marks a term from before a restart. GetState would have shown it if it had changed.
  const describeTerm = (model, { term, hasShownTerm }) =>
    term > 0 && !hasShownTerm && !model.showsStates ? assumed(term) : term;

  function table(model, t) {
    const row = (cell, cells) =>
      el(
        "tr",
        {},
        cells.map((c) => el(cell, {}, c || "–")),
      );
    const areLogsKnown = areMessagesRead(model); // without the messages, overwritten entries would stay
    const inferred = ["Log (inferred)", "Commit (inferred)"];
    const head = [`At ${seconds(t)}`, "Role", "Term", "Voted for", ...inferred, "Applied", "Latest output"];
    const cells = (replica, i) => [
      model.name(i),
      roleName(model, replica.role),
      describeTerm(model, replica),
      [...replica.votes].join(" and "),
      areLogsKnown ? describeLog(replica) : "?",
      Math.max(replica.commit, replica.applied),
      replica.applied,
      replica.lines.slice(-2).join("\n"),
    ];
    const rows = at(model, t).map((replica, i) => row("td", cells(replica, i)));
    return el("table", {}, row("th", head), rows);
  }

  // caveat says how far the table can be trusted.
  function caveat({ noun, showsRoles }) {
    const text =
      `Role, term and votes are what each ${noun} has last shown. Its log and commit index are inferred from ` +
      "messages, as if it were correct. A question mark means that a bug may have changed this unseen, because the " +
      `${noun} has not confirmed it since it last crashed or got entries.`;
    return showsRoles ? el("p", { class: "quiet" }, text) : "";
  }

  return { table, caveat, roles, roleName };
})();
