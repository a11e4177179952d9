/** Writes and checks the kinds of data that every release has. */
import type { ConsumerRecord } from "ottla/client"
import { expect, expectEqual } from "../work.js"
import { nodeIds } from "./cluster.js"
import { recordText } from "./feed.js"
import { optionsFor } from "./option-names.js"
import { type DataKind, numbered, succeeded, valuesOf, waitMsMax } from "./stage.js"

/** Each node has the only replica of one partition, so replication cannot repair what the new version drops. */
const records: DataKind = async (old) => {
  const topic = "records"
  succeeded(
    await old.admin.createTopics([
      { name: topic, assignments: nodeIds.map((id) => [id]), configs: { "segment.ms": "1000" } },
    ]),
  )
  const firstMs = Date.now() - 60_000
  const expected: string[] = []
  for (const [round, compression] of (["none", "gzip", "snappy", "lz4", "zstd"] as const).entries()) {
    const timestamp = firstMs + round * 2_000
    const sent = numbered(300, compression).map((key, index) => {
      const value = index % 10 === 0 ? null : key.repeat(20)
      return { topic, partition: index % nodeIds.length, key, value, timestamp, headers: { codec: compression } }
    })
    const stored = await old.client.producer({ compression }).sendAll(sent)
    expected.push(
      ...sent.map(({ key, value }, index) => recordText(stored[index]!, `${key} ${value} ${timestamp} ${compression}`)),
    )
  }
  const textOf = (record: ConsumerRecord): string =>
    recordText(record, `${record.key} ${record.value} ${record.timestamp} ${record.headers[0]?.value}`)
  return async (now) => {
    expectEqual((await now.read(topic)).map(textOf).sort(), expected.sort(), "records")
    expectEqual(Number(await now.offset(topic, { timestamp: firstMs + 3_000 })), 200, "offset of a time")
  }
}

const topics: DataKind = async (old) => {
  for (const name of ["deleted", "trimmed"]) {
    await old.createTopic(name)
    await old.send(name, numbered(5))
  }
  succeeded(await old.admin.deleteRecords([{ topic: "trimmed", partition: 0, before: 3n }]))
  succeeded(await old.admin.createPartitions([{ name: "trimmed", count: 2 }]))
  succeeded(await old.admin.deleteTopics(["deleted"]))
  const [before] = succeeded(await old.admin.describeTopics(["trimmed"]))
  return async (now) => {
    const found = (await now.admin.listTopics()).filter(({ name }) => name === "trimmed" || name === "deleted")
    expectEqual(
      found.map(({ topicId, partitions }) => [topicId, partitions]),
      [[before!.topicId, 2]],
      "topics",
    )
    await now.expectValues("trimmed", ["v3", "v4"])
  }
}

const groupsOf =
  (groupProtocol: "classic" | "consumer"): DataKind =>
  async (old) => {
    const topic = `read-by-${groupProtocol}`
    const config = {
      group: groupProtocol,
      groupProtocol,
      topics: [topic],
      from: "earliest",
      autoCommit: false,
    } as const
    await old.createTopic(topic)
    await old.send(topic, numbered(5))
    await using member = old.client.consumer(optionsFor(old.root, "consumer", config))
    await member.poll(optionsFor(old.root, "poll", { timeout: waitMsMax }))
    await member.commit([{ topic, partition: 0, offset: 3n, metadata: "note" }])
    return async (now) => {
      const offsets = await now.admin.listGroupOffsets(config.group)
      expectEqual(
        offsets.map(({ offset, metadata }) => `${offset} ${metadata}`),
        ["3 note"],
        "committed offsets",
      )
      await using next = now.client.consumer(config)
      expectEqual(valuesOf(await next.poll({ timeout: waitMsMax })), ["v3", "v4"], "records of the next member")
    }
  }

const settings: DataKind = async (old) => {
  const resources = [
    { type: "topic", name: "configured", changes: [{ name: "retention.ms", value: "123456789" }] },
    { type: "broker", name: "", changes: [{ name: "message.max.bytes", value: "2000000" }] },
    { type: "group", name: "configured", changes: [{ name: "consumer.session.timeout.ms", value: "50000" }] },
  ] as const
  await old.createTopic("configured")
  succeeded(await old.admin.incrementalAlterConfigs(resources))
  return async (now) => {
    for (const [index, { configs }] of succeeded(await now.admin.describeConfigs(resources)).entries()) {
      const [{ name, value }] = resources[index]!.changes
      expectEqual(configs.find((each) => each.name === name)?.value, value, name)
    }
  }
}

const brokerSettings: DataKind = async (old) => {
  const change = { name: "log.retention.ms", value: "987654321" }
  const brokers = nodeIds.map((id) => ({ type: "broker" as const, name: String(id), changes: [change] }))
  // The client of ebdbab7 sends all changes to one broker, which accepts only its own.
  const changed = (await old.admin.incrementalAlterConfigs(brokers)).filter(({ error }) => error === undefined)
  expect(changed.length > 0, "no broker has accepted its setting")
  return async (now) => {
    for (const { configs } of succeeded(await now.admin.describeConfigs(changed)))
      expectEqual(configs.find(({ name }) => name === change.name)?.value, change.value, change.name)
  }
}

export const firstData: Readonly<Record<string, DataKind>> = {
  records,
  topics,
  "classic groups": groupsOf("classic"),
  "consumer groups": groupsOf("consumer"),
  settings,
  "settings of single brokers": brokerSettings,
}
