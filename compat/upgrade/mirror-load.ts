/** Runs a mirror into the cluster during the upgrade, and checks that it copies each record once and in order. */
import { startMirror } from "./application-data.js"
import { Feed, type Load, textsOf } from "./feed.js"
import { expectEqual } from "../work.js"
import { type Stage, waitFor } from "./stage.js"

/** Sorts by partition, and keeps the order within each. A translated mirror changes the offsets. */
const withoutOffsets = (texts: readonly string[]): string[] =>
  texts.map((text) => text.replace(/@\d+/, "")).sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10))

/** The nodes run an exact mirror. A translated one has a runner of the release. */
export const mirrorLoad =
  (mode: "exact" | "translated") =>
  async (old: Stage, cleanup: AsyncDisposableStack): Promise<Load> => {
    const topic = `${mode}-load`
    const feed = await Feed.start(cleanup.use(old.connect({ bootstrap: old.cluster.source })), topic)
    await old.command("mirror", "create", topic, "--source", old.cluster.source, "--mode", mode)
    const ended = Promise.withResolvers<void>()
    const runner =
      mode === "translated" &&
      feed.watch(
        "the runner",
        old.whileRunning(old.commandLine("mirror", "run", topic), "SIGKILL", () => ended.promise),
      )
    async function end(): Promise<void> {
      ended.resolve()
      await runner
    }
    cleanup.defer(end)
    await startMirror(old, topic, topic)
    await waitFor(`${topic} exists`, async () => (await old.admin.listTopics()).some(({ name }) => name === topic))
    const progress = feed.countOf(old.client, topic)
    return {
      advance: () => feed.advance(progress),
      stop: () => feed.stop(progress).then(end),
      async expectKept(stage) {
        const copies = textsOf(await stage.read(topic))
        if (mode === "exact") feed.expectAll(copies, "copies of the exact mirror")
        else expectEqual(withoutOffsets(copies), withoutOffsets(feed.acknowledged), "copies of the translated mirror")
        return `${copies.length} records of the ${mode} mirror`
      },
    }
  }
