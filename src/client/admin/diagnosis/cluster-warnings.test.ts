import assert from "node:assert/strict"
import { test } from "node:test"
import { broker, cluster, partition } from "../../../programs/cli/cluster/fixtures/states.js"
import { contradictions, fewCopiesOfOffsets, ineffective, noneToSpare, tooFewReplicas } from "./cluster-warnings.js"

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
