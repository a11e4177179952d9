/**
 * Writes and checks the kinds of progress that are stored since 8227850: copies of offsets, notes in commits, and that
 * of the background check.
 */
import { expect, expectEqual } from "../work.js"
import { wordCounter } from "./application-data.js"
import { type DataKind, type Stage, succeeded, valuesOf, waitFor } from "./stage.js"

/** Longer than groups keep their offsets. */
const pauseMs = 8 * 86_400_000

const offsetCopies: DataKind = async (old) => {
  const countOneMore = await wordCounter(old, "paused-")
  // Copies are used only if the offsets were old enough to expire.
  await countOneMore(old, "SIGTERM", pauseMs)
  await waitFor("the group is deleted", async () => !(await old.admin.deleteGroups(["paused-counting"]))[0]!.error)
  return (now) => countOneMore(now, "SIGKILL")
}

const commitNotes: DataKind = async (old) => {
  const config = { group: "noting", topics: ["grown"], from: "latest" } as const
  await old.createTopic("grown")
  {
    await using consumer = old.client.consumer(config)
    const hasCommitted = async (): Promise<boolean> => (await old.admin.listGroupOffsets(config.group)).length > 0
    await Promise.race([consumer.run(() => {}), waitFor("the group has committed its start", hasCommitted)])
  }
  succeeded(await old.admin.createPartitions([{ name: "grown", count: 2 }]))
  return async (now) => {
    await now.producer.send({ topic: "grown", partition: 1, value: "added" })
    await using consumer = now.client.consumer({ ...config, until: "latest" })
    const records = []
    for await (const record of consumer) records.push(record)
    expectEqual(valuesOf(records), ["added"], "records of the added partition")
  }
}

const checkProgress: DataKind = async (old) => {
  const setRate = (bytes: number): Promise<string> =>
    old.command("config", "set", "broker", `ottla.log.check.bytes.per.second=${bytes}`)
  const ageSeconds = async (stage: Stage): Promise<number> =>
    Number(/^ottla_log_check_age_seconds\S* (\S+)/m.exec(await (await stage.get("/metrics")).text())?.[1])
  // The first check begins after a few seconds at this rate.
  await setRate(5e9)
  await waitFor("a check is complete", async () => (await ageSeconds(old).catch(() => -1)) >= 0)
  // No later version checks.
  await setRate(0)
  return async (now) => expect((await ageSeconds(now)) > 0, "the time of the last complete check is lost")
}

export const progressData: Readonly<Record<string, DataKind>> = {
  "copies of offsets": offsetCopies,
  "notes in commits": commitNotes,
  "progress of the background check": checkProgress,
}
