import assert from "node:assert/strict"
import { test } from "node:test"
import { broker, cluster, partition, quorum } from "./fixtures/states.js"
import {
  contradictions,
  differentClocks,
  fewCopiesOfOffsets,
  ineffective,
  noneToSpare,
  tooFewReplicas,
} from "./warnings.js"

test("a topic with fewer replicas than its min.insync.replicas is reported with the remedy", () => {
  assert.deepEqual(tooFewReplicas(cluster()), [])
  const [text] = tooFewReplicas(cluster({ partitions: [partition(0, [1], { wantedMinIsr: 3 })] }))
  assert.match(text!, /t \(1 of 3\); acks=all is accepted.*cluster reassign.*config set topic/)
})

test("a topic that needs all of its replicas is reported", () => {
  const warnings = (replicas: number[], wantedMinIsr: number) =>
    noneToSpare(cluster({ partitions: [partition(0, replicas, { wantedMinIsr })] }))
  assert.deepEqual([...warnings([1, 2, 3], 2), ...warnings([1], 1), ...warnings([1], 2)], [])
  assert.match(warnings([1, 2], 2).join(), /min\.insync\.replicas: t; acks=all is refused while.*cluster reassign/)
})

test("committed offsets with too few replicas are reported with the command that adds them", () => {
  const warnings = (replicas: number[], ...machines: string[]) =>
    fewCopiesOfOffsets(
      cluster({
        brokers: machines.map((machine, index) => broker(index + 1, { machine })),
        partitions: [partition(0, replicas, { topic: "__consumer_offsets" })],
      }),
    )
  assert.deepEqual([...warnings([1], "a"), ...warnings([1, 2, 3], "a", "b", "c", "d"), ...warnings([1], "a", "a")], [])
  assert.match(warnings([1, 2], "a", "b", "c").join(), /2 replicas on 3 brokers.*--replication-factor 3$/)
})

test("the states of share groups are reported only if more brokers could have a replica", () => {
  const partitions = [partition(0, [1], { topic: "__share_group_state", wantedMinIsr: 2 })]
  const alone = cluster({ brokers: [broker(1)], partitions })
  assert.deepEqual([...tooFewReplicas(alone), ...fewCopiesOfOffsets(alone)], [])
  const brokers = ["a", "b"].map((machine, index) => broker(index + 1, { machine }))
  assert.match(
    fewCopiesOfOffsets(cluster({ brokers, partitions })).join(),
    /^__share_group_state, .* has 1 replica on 2/,
  )
})

test("a topic that the brokers create has too few replicas only if more brokers could have one", () => {
  for (const topic of ["__transaction_state", "__share_group_state", "__remote_log_metadata"]) {
    const partitions = [partition(0, [1], { topic, wantedMinIsr: 2 })]
    assert.deepEqual(tooFewReplicas(cluster({ brokers: [broker(1)], partitions })), [])
    assert.match(tooFewReplicas(cluster({ brokers: [broker(1), broker(2)], partitions })).join(), /\(1 of 2\)/)
  }
})

test("brokers whose clocks differ are reported with the difference, without judging which is wrong", () => {
  const warnings = (...aheadMs: number[]) =>
    differentClocks(
      cluster({
        quorum: { ...quorum([]), clocks: aheadMs.map((ms, index) => ({ brokerId: index + 1, aheadMs: ms })) },
      }),
    ).join()
  assert.equal(warnings() + warnings(0) + warnings(0, 59_000, 10), "")
  assert.match(
    warnings(5, 3 * 3_600_000, 0),
    /^the clocks of brokers differ: broker 2 is 3h ahead of brokers 1, 3\. Which of them is right is unknown/,
  )
  assert.match(warnings(7_200_000, 0, 3_600_000), /: broker 3 is 1h, broker 1 is 2h ahead of broker 2\./)
  for (const delayMs of [-400, -1, 1, 400]) assert.match(warnings(0, 3_600_000 + delayMs), /broker 2 is 1h ahead/)
})

const entry = (name: string, value: string, ...synonyms: [string, "dynamic-default-broker" | "static-broker"][]) => ({
  name,
  value,
  synonyms: synonyms.map(([text, source]) => ({ name, value: text, source })),
})

test("a setting of a file that the cluster overrides is reported with the command that changes it", () => {
  const warnings = (fileValue: string) =>
    ineffective({
      id: 4,
      configs: [
        entry("min.insync.replicas", "1", ["1", "dynamic-default-broker"], [fileValue, "static-broker"]),
        entry("num.partitions", "3", ["3", "static-broker"]),
      ],
    })
  assert.deepEqual(warnings("1"), [])
  assert.match(warnings("2").join(), /^min\.insync\.replicas=2 .* node 4 .*config set broker min\.insync\.replicas=2$/)
})

test("brokers with different defaults for topics are reported", () => {
  const broker = (id: number, value: string) => ({ id, configs: [entry("log.retention.ms", value)] })
  assert.deepEqual(contradictions([broker(1, "5"), broker(2, "5")]), [])
  assert.match(contradictions([broker(1, "5"), broker(2, "6")]).join(), /log\.retention\.ms: 5 on broker 1, 6 on/)
})
