/** The check `share-tools-compared`: like `tools-compared`, for the tools of share groups. */
import { Client } from "../../src/client/index.js"
import type { Check } from "../check.js"
import { type KafkaTool, kafkaVersion } from "../kafka.js"
import { expectSameLines } from "./tools-compared.js"

export const shareToolsCompared: Check = {
  name: "share-tools-compared",
  about: `Apache Kafka ${kafkaVersion}: the tools of share groups must print the same lines`,
  needsCalm: "it compares epochs, which change when leaders move",
  async run(context) {
    const topic = context.topic("shared")
    const [idle, busy] = [`${topic}-idle`, `${topic}-busy`]
    const client = new Client({ bootstrap: context.bootstrap })
    const admin = client.admin()
    const groups = (...args: string[]) => ["kafka-share-groups", ...args] as const
    const printing = ["offset", "delivery"].flatMap((name) => ["--formatter-property", `print.${name}=true`])
    const commands: readonly (readonly [KafkaTool, ...string[]])[] = [
      ["kafka-groups", "--list", "--share"],
      groups("--list", "--state", "stable,empty"),
      groups("--describe", "--group", idle, "--group", busy, "--verbose"),
      groups("--describe", "--group", idle, "--group", busy, "--state", "--verbose"),
      groups("--describe", "--group", busy, "--members", "--verbose"),
      groups("--describe", "--group", `${topic}-missing`),
      groups("--reset-offsets", "--group", idle, "--all-topics", "--to-latest", "--execute"),
      groups("--reset-offsets", "--group", busy, "--topic", topic, "--to-earliest", "--dry-run"),
      groups("--reset-offsets", "--group", idle, "--topic", topic, "--to-offset", "2", "--execute"),
      groups("--reset-offsets", "--group", idle, "--all-topics", "--to-current", "--dry-run", "--export"),
      groups("--delete-offsets", "--group", idle, "--topic", topic),
      groups("--delete", "--group", idle, "--group", busy, "--group", `${topic}-missing`),
      ["kafka-console-share-consumer", "--topic", topic, "--group", idle, "--max-messages", "2", ...printing],
    ]
    try {
      await admin.createTopics([{ name: topic, partitions: 1 }])
      await client.producer().sendAll(["a", "b", "c"].map((value) => ({ topic, value })))
      await client.queue({ group: busy, topics: [topic] }).ready()
      const reset = async () => {
        const [result] = await admin.alterShareGroupOffsets(idle, [{ topic, partition: 0, offset: 1n }])
        if (result!.error !== undefined) throw result!.error
      }
      await reset()
      for (const command of commands) {
        const changes = command[0] === "kafka-console-share-consumer" || command[1]!.match(/delete|reset/) !== null
        await expectSameLines(context.bootstrap, command, changes ? reset : undefined)
      }
    } finally {
      await client.close()
    }
    return `${commands.length} commands print the same lines`
  },
}
