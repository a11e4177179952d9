/** Runs HTTP workers during the upgrade, and checks that they handle each record and that no commit is lost. */
import { expect } from "../work.js"
import { Feed, type Load } from "./feed.js"
import { HttpWorker, type WorkerGroup } from "./http-worker.js"
import type { Stage } from "./stage.js"

const topic = "http-load"

const groupOf = (name: string, hasPositions: boolean): WorkerGroup => ({
  name,
  topic,
  hasPositions,
  handled: new Set(),
  committed: new Map(),
})

/** The topic has no transactions, so the sum of the offsets is a number of records. */
const committedRecords = async ({ admin }: Stage, { name }: WorkerGroup): Promise<number> =>
  (await admin.listGroupOffsets(name)).reduce((sum, { offset }) => sum + Number(offset), 0)

/** Two workers of one group send plain requests. That of another group has positions. */
export async function httpLoad(old: Stage, cleanup: AsyncDisposableStack): Promise<Load> {
  const feed = await Feed.start(old.client, topic)
  const [plain, positioned] = [groupOf("plain-workers", false), groupOf("worker-with-positions", true)]
  const groups = [plain, positioned]
  const ended = new AbortController()
  const workers = [plain, plain, positioned].map((group) =>
    feed.watch(`an HTTP worker in ${group.name}`, new HttpWorker(old, group, ended.signal).run()),
  )
  async function end(): Promise<void> {
    ended.abort()
    await Promise.all(workers)
  }
  cleanup.defer(end)
  const progress = async (): Promise<number> =>
    Math.min(...(await Promise.all(groups.map((group) => committedRecords(old, group)))))
  return {
    advance: () => feed.advance(progress),
    stop: () => feed.stop(progress).then(end),
    async expectKept(stage) {
      const { length } = feed.acknowledged
      for (const group of groups) {
        feed.expectAll([...group.handled], `records that ${group.name} has handled`)
        const committed = await committedRecords(stage, group)
        expect(committed === length, `${group.name} has committed ${committed} of ${length} records`)
      }
      return `${length} records of ${workers.length} HTTP workers`
    },
  }
}
