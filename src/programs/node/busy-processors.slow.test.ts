import assert from "node:assert/strict"
import { test } from "node:test"
import { Errors } from "../../core/protocol/errors.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { describeQuorum } from "../../core/protocol/messages/describe-quorum.js"
import { inClusterWorld } from "./fixtures/cluster-world.js"

const ids = [1, 2, 3]

test("a large request on busy processors causes no fencing and no change of the controller", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll({ "controller.quorum.voters": t.voters(ids) })
    const epoch = async () => {
      const { topics } = await t.ask(1, describeQuorum, {
        topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
      })
      return topics[0]!.partitions[0]!.leaderEpoch
    }
    const before = await epoch()
    // In one turn, the whole request would take longer than the session of a broker.
    for (const { machine } of t.nodes.values()) machine.msPerRecord = 2
    const topics = Array.from({ length: 120 }, (_, index) => ({
      ...{ name: `t${index}`, numPartitions: 10, replicationFactor: 3, assignments: [], configs: [] },
    }))
    const answer = await t.ask(2, createTopics, { topics, timeoutMs: 30_000 })
    assert.deepEqual(new Set(answer.topics.map(({ errorCode }) => errorCode)), new Set([0]))
    await t.passTime(5000)
    assert.deepEqual(
      t.logLines.filter((line) => line.includes("a broker is fenced")),
      [],
    )
    assert.equal(await epoch(), before)
  }))

test("nodes with a small part of one processor do not elect one controller after another", () =>
  inClusterWorld(ids, async (t) => {
    await t.startAll({ "controller.quorum.voters": t.voters(ids) })
    await t.passTime(10_000)
    t.logLines.length = 0
    for (const { machine } of t.nodes.values()) Object.assign(machine, { msPerRecord: 8, slowTurnMsMax: 800 })
    const topics = Array.from({ length: 40 }, (_, index) => ({
      ...{ name: `t${index}`, numPartitions: 10, replicationFactor: 3, assignments: [], configs: [] },
    }))
    // Such a late node may close the connection. The second request finds the topics.
    const { topics: made } = await t.until(
      "the topics are made",
      () =>
        t.ask(2, createTopics, { topics, timeoutMs: 60_000 }).catch((error: Error) => {
          assert.match(error.message, /connection is closed/)
          return undefined
        }),
      120_000,
    )
    for (const { errorCode } of made) assert.ok(errorCode === Errors.NONE || errorCode === Errors.TOPIC_ALREADY_EXISTS)
    await t.passTime(20_000)
    const linesWith = (what: RegExp) => t.logLines.filter((line) => what.test(line))
    // Turns are late at random. The first late turn, and a new controller, cannot know about later ones. These are the
    // largest numbers of forty seeds.
    for (const [what, most] of [
      [/a broker is fenced/, 1],
      [/is the active controller/, 3],
      [/a heartbeat changed/, 6],
    ] as const)
      assert.ok(linesWith(what).length <= most, linesWith(what).join("\n"))
  }))
