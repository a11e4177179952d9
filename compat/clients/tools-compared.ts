/**
 * The check `tools-compared`: runs the same commands with Kafka's tools and with Ottla's scripts of the same names.
 * Both must print the same lines.
 *
 * The commands are those whose output other scripts parse by column or count by line. Both tools use the same broker,
 * so values chosen by clients, such as member ids, are the same in both outputs.
 */
import { Client } from "../../src/client/index.js"
import type { Check } from "../check.js"
import { type KafkaTool, kafkaVersion, tryKafkaTool, withOwnTools } from "../kafka.js"
import { expectEqual } from "../work.js"

/** The lines are sorted, because Kafka's tools print partitions in the order of a hash map. */
const linesOf = (output: string): string[] => output.split("\n").sort()

/** `prepare` runs before each of the two tools. */
export async function expectSameLines(
  bootstrap: string,
  [tool, ...args]: readonly [KafkaTool, ...string[]],
  prepare?: () => Promise<void>,
): Promise<void> {
  const given = ["--bootstrap-server", bootstrap, ...args]
  await prepare?.()
  const theirs = await tryKafkaTool(tool, given)
  await prepare?.()
  const own = await withOwnTools(() => tryKafkaTool(tool, given))
  expectEqual(linesOf(own.stdout), linesOf(theirs.stdout), [tool, ...args].join(" "))
  expectEqual(own.code === 0, theirs.code === 0, `success of ${tool} ${args.join(" ")}`)
}

export const toolsCompared: Check = {
  name: "tools-compared",
  about: `Apache Kafka ${kafkaVersion}: the same commands must print the same lines`,
  needsCalm: "it compares offsets and epochs, which change when leaders move",
  async run(context) {
    const topic = context.topic("compared")
    const stamped = `${topic}-stamped`
    const client = new Client({ bootstrap: context.bootstrap })
    const admin = client.admin()
    const producer = client.producer()
    await admin.createTopics([
      { name: topic, partitions: 2 },
      { name: stamped, partitions: 1, configs: { "message.timestamp.type": "LogAppendTime" } },
    ])
    await producer.sendAll([0, 1, 0, 1].map((partition) => ({ topic, partition, value: "v" })))
    await producer.send({ topic: stamped, value: "v" })
    const [first, second, member] = ["first", "second", "member"].map((name) => `${topic}-${name}`) as [
      string,
      string,
      string,
    ]
    for (const groupId of [first, second]) await admin.alterGroupOffsets(groupId, [{ topic, partition: 0, offset: 1n }])
    const consumer = client.consumer({
      group: member,
      topics: [topic],
      from: "earliest",
      groupInstanceId: "instance",
    })
    await consumer.poll({ timeout: 20_000 })
    await consumer.commit()
    const reset = ["--reset-offsets", "--topic", topic, "--to-earliest"]
    const resetTo = ["--reset-offsets", "--group", first, "--topic", topic, "--dry-run"]
    const times = [
      ["--to-datetime", "2026-01-31T10:00:00.000"],
      ["--to-datetime", "2026-1-31T10:00:00.000+01"],
      ["--by-duration", "pt1h"],
      ["--by-duration", "P1DT-2H"],
    ]
    const reading = ["--from-beginning", "--max-messages", "1", "--timeout-ms", "20000"]
    const commands: readonly (readonly [KafkaTool, ...string[]])[] = [
      ["kafka-consumer-groups", ...reset, "--group", first, "--group", second, "--dry-run"],
      ["kafka-consumer-groups", ...reset, "--group", first, "--group", member, "--execute"],
      ...times.map((time) => ["kafka-consumer-groups", ...resetTo, ...time] as const),
      ["kafka-consumer-groups", "--describe", "--group", member, "--members"],
      ["kafka-consumer-groups", "--describe", "--group", member, "--members", "--verbose"],
      ["kafka-consumer-groups", "--describe", "--group", member, "--verbose"],
      ["kafka-consumer-groups", "--describe", "--group", member, "--state", "--verbose"],
      ["kafka-get-offsets", "--topic", topic, "--time", "-4"],
      ["kafka-get-offsets", "--topic", topic, "--time", "-5"],
      ["kafka-console-consumer", "--topic", stamped, ...reading, "--formatter-property", "print.timestamp=true"],
      ["kafka-topics", "--describe", "--topic", topic, "--under-replicated-partitions"],
    ]
    try {
      for (const command of commands) await expectSameLines(context.bootstrap, command)
    } finally {
      await client.close()
    }
    return `${commands.length} commands print the same lines`
  },
}
