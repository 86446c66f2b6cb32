"use strict";
// The focus of a failure is what the timeline shows first. A focus has a time t, and the times that belong on the
// screen with it. Its flights are the messages that get their labels first.
raftcheck.focus = (() => {
  const { ns } = raftcheck.format;
  const burst = 0.01; // seconds in which several faults count as one
  const mostFaults = 3;
  const mostOperations = 10;
  const mostLines = 3;
  const start = { t: 0, text: "the run starts" }; // the last progress of a run without any

  // ofMessage returns the first message that no correct Raft sends, with those that it contradicts, or undefined.
  function ofMessage(model) {
    const invalid = model.run.messages?.invalid;
    if (!invalid) return undefined;
    const mark = (e, sign) => ({ ...e, t: e.at / ns, sign, flight: raftcheck.flights.ofEvent(model.flights, e) });
    const messages = [...invalid.against.map((e) => mark(e, "◆")), mark(invalid.event, "▶")];
    const flights = messages.flatMap(({ flight }) => exchange(model, flight));
    const times = [...messages.map((e) => e.t), ...flights.flatMap(timesOf)];
    const { rule, facts } = invalid;
    return { rule, facts, messages, flights, t: invalid.event.at / ns, times: withContext(model, times) };
  }

  // ofMoment returns when the property broke. It is undefined if that is not known, or only the invalid message.
  function ofMoment(model) {
    const { moment, messages } = model.run;
    if (!moment || (messages?.invalid?.event.at === moment.at && !moment.facts)) return undefined;
    const t = moment.at / ns;
    const facts = (moment.facts || []).map((fact) => ({ ...fact, t: fact.at / ns }));
    const operations = model.operations.filter((op) => op.bad).slice(-mostOperations);
    const times = [t, ...facts.map((fact) => fact.t), ...operations.flatMap((op) => (op.open ? op.t0 : timesOf(op)))];
    const path = (model.run.failure?.path ?? []).map((step) => ({ ...step, t: step.at / ns }));
    times.push(...path.map((step) => step.t));
    return { why: moment.why, t, facts, path, flights: [], times: withContext(model, times) };
  }

  // ofProgress returns the last progress before a liveness failure, or undefined for other runs. Little happens at
  // the deadline itself. The times also show the last fault, and what the replicas still sent at the end.
  function ofProgress(model) {
    const { failure } = model.run;
    if (failure?.class !== "liveness") return undefined;
    const deadline = model.moment?.t ?? model.end;
    const searches = [searchesByProperty[failure.property], lastCommit, lastAnswer, lastLeader].filter(Boolean);
    const progress = searches.map((search) => search(model)).find(Boolean) ?? start;
    const isReply = (flight) => flight.reply && flight.from === (progress.behind ?? flight.from);
    const since = [progress.t, ...bursts(model, 0, deadline).slice(-1)];
    const flights = exchange(model, model.flights.findLast(isReply)).filter(({ t0 }) => t0 > Math.max(...since));
    const times = [...since, deadline, ...needed(model), ...flights.flatMap(timesOf)];
    if (failure.property === "Election Liveness") times.push(...model.roles.flatMap((all) => all.at(-1)?.t0 ?? []));
    return { ...progress, deadline, flights, times };
  }

  const searchesByProperty = {
    "Election Liveness": (model) => lastLeader(model) ?? start,
    Heartbeats: lastLeader,
    "Catch-Up Liveness": lastOfSlowest,
    "Service Liveness": longestWait,
  };

  const leaders = (model) =>
    model.roles
      .flatMap((all, replica) => all.filter(({ role }) => role === "leader").map((band) => ({ ...band, replica })))
      .sort((a, b) => a.t0 - b.t0);

  function lastLeader(model) {
    const last = leaders(model).at(-1);
    return last && { t: last.t0, text: `${model.name(last.replica)} becomes leader of term ${last.term}` };
  }

  const isApplied = (e) => e.kind === "apply" || e.kind === "install";
  const applies = (model, e) => ({ t: e.t, text: `${model.name(e.from)} applies index ${e.index}` });

  // lastCommit returns the last time that a group applied a new index.
  function lastCommit(model) {
    const highest = new Map(); // by group
    let last;
    for (const e of model.events.filter(isApplied)) {
      if (e.index <= (highest.get(model.group(e.from)) ?? 0)) continue;
      highest.set(model.group(e.from), e.index);
      last = e;
    }
    return last && applies(model, last);
  }

  // lastOfSlowest returns the last progress of the connected replica that has applied the least.
  function lastOfSlowest(model) {
    const isCutOff = (i) => model.cuts[i].some(({ full, t1 }) => full && t1 >= model.end);
    const latest = model.marks
      .map((marks) => marks.findLast((e) => isApplied(e) || e.kind === "boot" || e.kind === "halt"))
      .filter((e) => e && e.kind !== "halt" && !isCutOff(e.from));
    const [e] = latest.sort((a, b) => (a.index ?? 0) - (b.index ?? 0) || isRefusing(model, b) - isRefusing(model, a));
    if (!e) return undefined;
    const progress = isApplied(e) ? applies(model, e) : { t: e.t, text: `${model.name(e.from)} starts` };
    return { ...progress, behind: e.from };
  }

  // isRefusing reports whether the replica of an event has refused the last entries that it got.
  function isRefusing(model, { from }) {
    const reply = model.events.findLast((e) => e.from === from && e.raft?.kind === "AppendEntriesReply");
    return !!reply && !reply.raft.yes;
  }

  function lastAnswer(model) {
    const done = model.operations.filter((op) => !op.open && op.outcome === "done");
    const operation = done.sort((a, b) => a.t1 - b.t1).at(-1);
    return operation && { t: operation.t1, operation, text: `client ${operation.client} gets the last reply` };
  }

  // longestWait returns the first call after the last fault that gets no answer, or else the last such call. A
  // scenario may have given up on earlier ones. If calls have failed before it, it returns the last answer.
  function longestWait(model) {
    const waiting = model.operations.filter((op) => op.open && op.t1 >= model.end);
    const sinceLastFault = waiting.filter((op) => op.t0 >= (model.faults.at(-1)?.t ?? 0));
    const operation = sinceLastFault[0] ?? waiting.at(-1);
    const answer = lastAnswer(model);
    const hasFailedSince = (op) => !op.open && op.t0 > (answer?.t ?? 0) && op.t1 <= operation.t0;
    if (!operation) return undefined;
    if (model.operations.some(hasFailedSince)) return answer ?? start;
    return { t: operation.t0, operation, text: `client ${operation.client} calls ${operation.input}, which fails` };
  }

  const timesOf = ({ t0, t1 }) => [t0, t1];

  // exchange returns a message, and for a reply also the last request that its sender got from the receiver.
  function exchange(model, flight) {
    if (!flight?.reply) return flight ? [flight] : [];
    const isRequest = ({ from, to, reply, how, t1 }) =>
      !reply && from === flight.to && to === flight.from && how === "deliver" && t1 <= flight.t0;
    const requests = model.flights.filter(isRequest).sort((a, b) => a.t1 - b.t1);
    return [...requests.slice(-1), flight];
  }

  // bursts returns the times between two others at which faults begin.
  function bursts(model, from, to) {
    const times = model.faults.map((fault) => fault.t).filter((t) => t >= from && t <= to);
    return times.filter((t, i) => i === 0 || t - times[i - 1] > burst);
  }

  // needed returns the times of the delay that the failure needs, and of the last faults that suffice for it.
  function needed({ delay, faults }) {
    const times = faults.filter((fault) => fault.needed).map((fault) => fault.t);
    return [...times.slice(-mostFaults), ...(delay ? [(delay.since ?? 0) / ns, delay.t] : [])];
  }

  // withContext adds what the failure needs, and the last faults and the last election between some times. For
  // a whole program it adds the last printed lines, which are often the only view of its inside.
  function withContext(model, times) {
    const [from, to] = [Math.min(...times), Math.max(...times)];
    const elected = leaders(model).filter(({ t0 }) => t0 > from && t0 < to);
    const faults = bursts(model, from, to).slice(-mostFaults);
    const isLine = ({ kind, t }) => model.run.is_program && kind === "log" && t > from && t < to;
    const lines = model.events.filter(isLine).slice(-mostLines);
    const others = [...lines.map(({ t }) => t), ...elected.slice(-1).map(({ t0 }) => t0)];
    return [...times, ...needed(model), ...faults, ...others];
  }

  return { ofMessage, ofMoment, ofProgress };
})();
