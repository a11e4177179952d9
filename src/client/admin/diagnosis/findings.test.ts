import assert from "node:assert/strict"
import { test } from "node:test"
import type { GroupEvent, Member } from "./types.js"
import type { GroupFacts, PartitionFacts } from "./facts.js"
import { findingsOf } from "./findings.js"

const nowMs = 1_000_000_000

const partition = (index: number, lag: number, rest: Partial<PartitionFacts> = {}): PartitionFacts => ({
  topic: "t",
  partition: index,
  committed: 100,
  end: 100 + lag,
  lag,
  next: lag > 0 ? 100 : null,
  lagMs: lag > 0 ? 60_000 : 0,
  memberId: "a",
  hasLeader: true,
  lost: 0,
  markers: 0,
  isBlocked: false,
  stalledMs: 0,
  ...rest,
})

const member = (id: string, rest: Partial<Member> = {}): Member => ({
  id,
  name: id,
  clientId: "app",
  host: "10.0.0.1",
  partitions: [{ topic: "t", partition: 0 }],
  state: null,
  isAwaited: false,
  sinceHeartbeatMs: null,
  ...rest,
})

const rebalance = (agoMs: number, reason = "a member has joined"): GroupEvent => ({
  atMs: nowMs - agoMs,
  type: "rebalance-started",
  reason,
  text: "",
})

const findings = (partitions: PartitionFacts[], rest: Partial<GroupFacts> = {}) =>
  findingsOf({
    type: "classic",
    state: "Stable",
    members: [member("a")],
    subscribedTopics: ["t"],
    partitions,
    nowMs,
    ...rest,
  })
const titles = (...facts: Parameters<typeof findings>) => findings(...facts).map(({ title }) => title)
const textOf = (...facts: Parameters<typeof findings>) => findings(...facts)[0]!.text
const perSecond = (produced: number, committed: number, overMs = 60_000) => ({
  trend: { overMs, produced: (produced * overMs) / 1000, committed: (committed * overMs) / 1000, advances: 2 },
})

test("the lag between two commits is normal, known by the age of its records or by the rates", () => {
  assert.deepEqual(titles([partition(0, 0)]), ["Up to date"])
  assert.deepEqual(titles([partition(0, 5000, { lagMs: 4000 }), partition(1, 0)]), ["Up to date"])
  assert.deepEqual(titles([partition(0, 500, { lagMs: null })], perSecond(100, 100)), ["Up to date"])
  assert.deepEqual(titles([partition(0, 5000, { lagMs: null })], perSecond(100, 100)), ["Behind"])
  assert.deepEqual(titles([partition(0, 500)], perSecond(100, 100)), ["Behind"])
})

test("a group without members is a problem only if records wait and there are no commits", () => {
  const empty = { state: "Empty", members: [] }
  const behind = [partition(0, 1200, { memberId: null })]
  assert.deepEqual(titles(behind, empty), ["No members"])
  assert.match(
    textOf(behind, empty),
    /Its lag is 1,200 offsets\. The oldest is 1 min.* old\. .* read its log to find out why/,
  )
  assert.equal(findings([partition(0, 0)], empty)[0]!.tone, null)
  assert.deepEqual(titles(behind, { ...empty, ...perSecond(0, 10) }), ["Commits without members", "Catching up"])
})

test("a rebalance names its reason and the members that it waits for, and no member counts as stuck", () => {
  const members = [member("a"), member("b", { isAwaited: true, state: "has not rejoined yet" })]
  const facts = { state: "PreparingRebalance", members, events: [rebalance(5)] }
  const partitions = [partition(0, 9, { stalledMs: 60_000 })]
  assert.deepEqual(titles(partitions, facts), ["Rebalancing"])
  assert.match(textOf(partitions, facts), /has joined\. It waits for b at 10.0.0.1 \(has not rejoined yet\)\.$/)
})

test("rebalances are repeated if they are recent and not those of one start", () => {
  const withEvents = (...agoMs: number[]) => ({ events: agoMs.map((each) => rebalance(each, "b missed its deadline")) })
  assert.match(
    textOf([partition(0, 0)], withEvents(1000, 60_000, 120_000)),
    /^3 rebalances .*: b missed its deadline\.$/,
  )
  assert.deepEqual(titles([partition(0, 0)], withEvents(1000, 2000, 3000, 4000)), ["Up to date"])
  assert.deepEqual(titles([partition(0, 0)], withEvents(1000, 60_000, 700_000)), ["Up to date"])
})

test("a member that does not commit is named with its partitions and the record at which it is", () => {
  const stalled = (stalledMs: number) => [partition(0, 0), partition(1, 7, { stalledMs, next: 101, memberId: "b" })]
  const members = { members: [member("a"), member("b")] }
  const [finding, ...others] = findings(stalled(20_000), members)
  assert.match(finding!.text, /^The member b at 10.0.0.1 has not advanced in partition t 1 for at least 20 s.*rarely/)
  assert.deepEqual([finding!.records, finding!.tone, others], [[{ topic: "t", partition: 1, offset: 101 }], "warn", []])
  assert.equal(findings(stalled(120_000), members)[0]!.tone, "bad")
  assert.deepEqual(titles(stalled(14_000), members), ["Behind"])
})

test("a trend needs enough time and more than the change of one commit", () => {
  const behind = [partition(0, 60_000)]
  assert.match(textOf(behind), /for 10 s to see/)
  assert.match(textOf(behind, perSecond(100, 10, 9000)), /for 10 s to see/)
  assert.deepEqual(titles(behind, perSecond(100, 50)), ["Slower than the producers"])
  assert.deepEqual(titles(behind, perSecond(100, 50, 10_000)), ["Behind"])
  assert.match(
    textOf(behind, perSecond(100, 600)),
    /wrote 100 offsets per second, .* committed 600\. .* about 2 min\.$/,
  )
})

test("lag is in one partition only if its topic has others", () => {
  assert.match(textOf([partition(0, 900), partition(1, 100)]), /^90 % of the lag is in partition t 0\./)
  assert.deepEqual(titles([partition(0, 600), partition(1, 400)]), ["Behind"])
  assert.deepEqual(titles([partition(0, 900)]), ["Behind"])
})

test("members without a partition are named if there are too few partitions", () => {
  const members = [member("a"), member("b", { partitions: [] })]
  assert.match(
    findings([partition(0, 0)], { members })[1]!.text,
    /2 members for 1 partition\. Without a partition: b\./,
  )
})

test("a group is not up to date if records were deleted unread, or if a lag is unknown", () => {
  const unknown = { end: null, lag: null }
  assert.deepEqual(titles([partition(0, 0, { lost: 30 })]), ["Records were deleted unread"])
  assert.deepEqual(titles([partition(0, 0, { ...unknown, hasLeader: false })]), ["Partition without leader"])
  assert.deepEqual(titles([partition(0, 0, unknown)]), ["Lag unknown"])
  assert.deepEqual(titles([partition(0, 0, { end: 50 })]), ["Offset after the end"])
  assert.deepEqual(titles([], { failure: "the coordinator is loading" }), ["Lag unknown"])
})

test("a member that waits for an open transaction is not stuck", () => {
  const [finding, ...others] = findings([partition(0, 5, { isBlocked: true, stalledMs: 60_000 })])
  assert.deepEqual([finding!.title, finding!.tone, others], ["Open transaction", "warn", []])
})

test("a topic has no subscriber only if all subscriptions are known", () => {
  const partitions = [partition(0, 0), partition(0, 40, { topic: "old", memberId: null })]
  assert.deepEqual(titles(partitions), ["Topic without subscriber"])
  assert.match(textOf(partitions), /offsets for old, .* adds 40 offsets/)
  assert.deepEqual(titles(partitions, { subscribedTopics: undefined }), ["Behind"])
})

test("a partition without a commit is no proof that its member is stuck", () => {
  assert.deepEqual(titles([partition(0, 50, { committed: null, stalledMs: 600_000 })]), ["No commit yet"])
})

test("a group of another type has a finding too", () => {
  assert.match(textOf([], { type: "share", members: null }), /^This share group has no committed offsets/)
})

test("a finding stays short with 10,000 partitions and members", () => {
  const indexes = Array.from({ length: 10_000 }, (_, index) => 2 * index)
  const partitions = indexes.map((index) => partition(index, 1, { stalledMs: 20_000, memberId: `m${index}` }))
  const found = findings(partitions, { members: indexes.map((index) => member(`m${index}`)) })
  assert.match(found[0]!.text, /and 9995 more have not advanced in 10,000 partitions/)
  assert.ok(JSON.stringify(found).length < 1000)
})

test("a member that works through another partition is slow, and one with nothing else to do is stuck", () => {
  const waiting = partition(1, 1000, { stalledMs: 60_000 })
  const trend = { overMs: 60_000, produced: 0, committed: 180, advances: 12 }
  assert.deepEqual(titles([partition(0, 800), waiting], { trend }), [
    "Catching up",
    "A member is busy with another partition",
  ])
  for (const other of [partition(0, 5, { lagMs: 2000 }), partition(0, 800, { memberId: "b" })])
    assert.equal(titles([other, waiting], { trend })[0], "A member does not commit")
})

test("members that idle beside one with several partitions are explained by the assignor range", () => {
  const places = ["t", "u"].map((topic) => ({ topic, partition: 0 }))
  const members = [
    member("a", { partitions: places }),
    member("b", { partitions: [] }),
    member("c", { partitions: [] }),
  ]
  const topicsByMember = new Map(members.map(({ id }) => [id, ["t", "u"]]))
  const last = (rest: Partial<GroupFacts>, lag = 0) =>
    findings([partition(0, lag)], { members, topicsByMember, assignor: "range", ...rest }).find(({ title }) =>
      /members/i.test(title),
    )
  assert.match(last({})?.text ?? "", /^Without a partition: b, c\. The member a has 2\..*groupProtocol: "consumer"/)
  assert.match(last({ type: "consumer" })?.text ?? "", /groupRemoteAssignor: "uniform"/)
  assert.deepEqual([last({})?.tone, last({}, 500)?.tone], [null, "warn"])
  assert.equal(last({ state: "PreparingRebalance" }), undefined)
  const withoutHint: Partial<GroupFacts>[] = [
    { members: members.with(0, member("a")) },
    {
      topicsByMember: new Map([
        ["a", ["t", "u"]],
        ["b", ["other"]],
        ["c", []],
      ]),
    },
    { assignor: "custom" },
  ]
  for (const rest of withoutHint) assert.equal(last(rest)?.title, "More members than partitions")
})

test("a stalled member of the HTTP API gets the advice for workers that gather polls", () => {
  const stalled = [partition(0, 5, { stalledMs: 60_000 })]
  assert.match(textOf(stalled, { members: [member("a", { clientId: "ottla-gateway" })] }), /"hold": false/)
  assert.doesNotMatch(textOf(stalled), /hold/)
})

test("members that die and are replaced are restarts before their sessions expire, but not members that die together", () => {
  const agesMs = [12_000, 16_000, 20_000, 24_000]
  const events = agesMs.map((agoMs) => ({ ...rebalance(agoMs), type: "member-joined" }))
  const hasRestarts = (silentMsOf: (ageMs: number) => number) => {
    const members = agesMs.map((ageMs) => member(`${ageMs}`, { sinceHeartbeatMs: silentMsOf(ageMs) }))
    const facts = { type: "consumer", state: "Reconciling", members, events }
    return titles([partition(0, 9, { unmovedMs: 30_000 })], facts).includes("Members restart")
  }
  assert.deepEqual([hasRestarts((ageMs) => ageMs - 100), hasRestarts(() => 12_000)], [true, false])
})
