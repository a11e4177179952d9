/**
 * Deploys a canary of `examples/shop`, fails its database over and rolls the canary back, while the shop takes orders.
 *
 * The canary has another rule in its schedule, and other options in both queues. The primary vanishes without closing
 * a connection. At the end, each tick, job and row is counted.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { setTimeout as sleep } from "node:timers/promises"
import { Client } from "../../src/client/index.js"
import { eventually, until } from "../../verify/harness/until.js"
import type { Check } from "../check.js"
import { FailingDatabase } from "../postgres/standby.js"
import { RestartableBroker } from "../restartable-broker.js"
import { expect, expectEqual } from "../work.js"
import { Deployment, expectCounts, installShop, settleMs } from "./shop.js"

const orderEveryMs = 200
const outageMs = 15_000
const recoveryMsMax = 30_000
/** The seconds of each minute with a tick. No two are so near that a busy machine would send one record for both. */
const tickSeconds = { stable: [0, 10, 20, 30, 40, 50], canary: [5, 35] } as const
/** Longer than the interval of the canary's ticks. */
const phaseMs = 35_000

type Version = keyof typeof tickSeconds

/** Changes of the compiled `workers.ts`. In both versions, a report is a row with the time of its tick. */
const changes = (version: Version): (readonly [RegExp, string])[] => [
  [/"0 6 \* \* \*"/, `"${tickSeconds[version]} * * * * *"`],
  [/"SELECT id FROM orders .*"/, '"INSERT INTO reports VALUES ($1)"'],
  ...(version === "canary" ? ([[/unique: "last"/, 'unique: "first"']] as const) : []),
  // A version that omitted the option would be refused after the canary.
  [/group: "reports",/, `$& unique: ${version === "canary" ? '"last"' : false},`],
]

function buildVersion(project: string, version: Version): void {
  const file = join(project, version, "workers.js")
  cpSync(join(project, "build"), join(project, version), { recursive: true })
  for (const [pattern, replacement] of changes(version)) {
    const text = readFileSync(file, "utf8")
    expect(pattern.test(text), `the shop's workers have no ${pattern}`)
    writeFileSync(file, text.replace(pattern, replacement))
  }
}

function ticksOf(version: Version, fromMs: number, toMs: number): number[] {
  const ticks: number[] = []
  for (let second = Math.ceil(fromMs / 1000); second * 1000 <= toMs; second++)
    if (tickSeconds[version].some((each) => each === second % 60)) ticks.push(second * 1000)
  return ticks
}

/** A caller repeats its order until it is taken. */
async function takeOrdersDuring<T>(deployment: Deployment, story: () => Promise<T>): Promise<T> {
  const placed: Promise<unknown>[] = []
  const timer = setInterval(() => {
    const id = deployment.newOrder()
    const taken = eventually(`order ${id} is taken`, () => deployment.place(id), { everyMs: 1000 })
    // The error of the story comes first.
    taken.catch(() => {})
    placed.push(taken)
  }, orderEveryMs)
  const result = await story().finally(() => clearInterval(timer))
  await Promise.all(placed)
  return result
}

async function deploy(deployment: Deployment, database: FailingDatabase): Promise<string> {
  const { orders, serving, warnings } = deployment
  const rows = (text: string) => database.server.rows(text)
  await rows("CREATE TABLE reports (at timestamptz)")
  await Promise.all([deployment.add("stable"), deployment.add("stable")])
  await deployment.untilAllWork()
  const beganMs = Date.now()
  const { canaryMs, recoveryMs } = await takeOrdersDuring(deployment, async () => {
    const startedMs = Date.now()
    const canary = await deployment.add("canary")
    const readyMs = Date.now()
    await database.failOver(outageMs)
    const [promotedMs, waiting] = [Date.now(), orders.slice()]
    const lacking = (): number => waiting.filter(({ confirmedMs }) => confirmedMs.length === 0).length
    const areConfirmed = (): boolean => lacking() === 0
    const state = (): string => [`${lacking()} of ${waiting.length} are not`, ...new Set(warnings)].join("\n")
    await until("the orders of the outage are confirmed", areConfirmed, { withinMs: recoveryMsMax, state })
    const recoveryMs = Date.now() - promotedMs
    await sleep(Math.max(0, readyMs + phaseMs - Date.now()))
    const stoppingMs = Date.now()
    await deployment.remove(canary)
    const endedMs = Date.now()
    await sleep(phaseMs)
    await deployment.add("stable")
    await deployment.remove()
    return { canaryMs: { startedMs, readyMs, stoppingMs, endedMs }, recoveryMs }
  })
  const endedMs = Date.now()

  // A tick may or may not be sent while its instance starts or stops.
  const required = [
    ...ticksOf("stable", beganMs, endedMs),
    ...ticksOf("canary", canaryMs.readyMs, canaryMs.stoppingMs - 2000),
  ]
  const allowed = [...ticksOf("stable", beganMs, endedMs), ...ticksOf("canary", canaryMs.startedMs, canaryMs.endedMs)]
  const isCounted = (ms: number): boolean => ms >= beganMs && ms <= endedMs
  await using client = new Client({ bootstrap: deployment.bootstrap, logger: {} })
  const ticks = await eventually(
    "each tick has one record and one row",
    async () => {
      const sent: number[] = []
      await using reader = client.consumer({ topics: ["reports"], until: "latest", isolationLevel: "read_committed" })
      for await (const { timestamp } of reader) if (isCounted(timestamp)) sent.push(timestamp)
      const expected = allowed.filter((ms) => required.includes(ms) || sent.includes(ms)).sort()
      expectEqual(sent.sort(), expected, "the records of the ticks")
      const stored = (await rows("SELECT at FROM reports ORDER BY at")).map(({ at }) => Number(at))
      expectEqual(stored.filter(isCounted), expected, "the rows of the ticks")
      return expected.length
    },
    { withinMs: settleMs, everyMs: 1000 },
  )
  const countsSql = `SELECT count(*)::int AS customers FROM customers
    FULL JOIN (SELECT email, count(*) AS placed FROM orders GROUP BY email) AS own USING (email)
    WHERE (orders, reminders) IS DISTINCT FROM (placed, placed)`
  const expectRows = async (): Promise<void> => {
    expectEqual((await rows("TABLE orders")).length, orders.length, "the rows of the orders")
    expectEqual(await rows(countsSql), [{ customers: 0 }], "those whose orders and reminders are not counted once")
    for (const instance of serving) await expectCounts(instance, orders.length)
  }
  await eventually("each order is counted once", expectRows, { withinMs: settleMs, everyMs: 1000 })
  while (serving.length > 0) await deployment.remove()
  await expectRows()
  return `${ticks} ticks and ${orders.length} orders, each with its job and its rows once; all went on ${Math.round(recoveryMs / 1000)} s after the promotion`
}

export const shopCanary: Check = {
  name: "shop-canary",
  about: "the packed package",
  needsBroker: false,
  async run({ against }) {
    const project = await installShop("build")
    for (const version of ["stable", "canary"] as const) buildVersion(project, version)
    const broker = await RestartableBroker.start({ against, brokerSettings: {} })
    await using database = await FailingDatabase.start()
    const deployment = new Deployment(project, broker.bootstrap, database.urlOf("app"))
    return await broker.during(() => deploy(deployment, database).finally(() => deployment.kill()))
  },
}
