/**
 * Checks for each release that the current version opens its data.
 *
 * Three nodes of the release get every kind of data, and are killed together, so each of them recovers a directory that
 * the release did not close. Only the last release runs beside the current version: its nodes are upgraded one by one
 * while its client, HTTP workers, a stream application and mirrors work, and at the end they go back.
 */
import { buildRelease, checkout, importFrom, lastRelease, releases, shortName } from "../../verify/promises/releases.js"
import type { Check } from "../check.js"
import { expect } from "../work.js"
import { applicationData } from "./application-data.js"
import { balancerData } from "./balancer-data.js"
import { brokerData } from "./broker-data.js"
import { clientLoad } from "./client-load.js"
import { nodeIds, sourceId, UpgradedCluster } from "./cluster.js"
import type { Load } from "./feed.js"
import { firstData } from "./first-data.js"
import { httpLoad } from "./http-load.js"
import { jobData, schedulesByTopic } from "./job-data.js"
import { letterData } from "./letter-data.js"
import { metadataData } from "./metadata-data.js"
import { mirrorLoad } from "./mirror-load.js"
import { outcomeData } from "./outcome-data.js"
import { positionData } from "./position-data.js"
import { progressData } from "./progress-data.js"
import { queryData } from "./query-data.js"
import { serviceData } from "./service-data.js"
import { type DataKind, rootLogin, Stage, waitFor } from "./stage.js"
import { streamLoad } from "./stream-load.js"
import { workerData } from "./worker-data.js"

/** The kinds of data that each release has added, in the order of `releases`. */
const newKinds = [
  firstData,
  { ...brokerData, ...applicationData },
  serviceData,
  balancerData,
  workerData,
  { ...jobData, ...progressData },
  { "schedules by topic": schedulesByTopic, ...letterData, ...positionData },
  { ...outcomeData, ...queryData, ...metadataData },
]

/** The loads of an upgrade node by node. Each gives `cleanup` what does not end with the client of the release. */
const rollingLoads = [clientLoad, httpLoad, streamLoad, mirrorLoad("exact"), mirrorLoad("translated")]

/** Starts the loads, which then count as one. */
async function startLoads(old: Stage, starts: typeof rollingLoads, cleanup: AsyncDisposableStack): Promise<Load> {
  const loads: Load[] = []
  for (const start of starts) loads.push(await start(old, cleanup))
  return {
    advance: async () => void (await Promise.all(loads.map((load) => load.advance()))),
    stop: async () => void (await Promise.all(loads.map((load) => load.stop()))),
    expectKept: async (stage) => (await Promise.all(loads.map((load) => load.expectKept(stage)))).join(", "),
  }
}

/** Runs the steps at the same time. The error names each step that has failed. */
async function runAll<Result>(
  steps: Readonly<Record<string, (stage: Stage) => Promise<Result>>>,
  stage: Stage,
  when: string,
): Promise<Record<string, Result>> {
  const results: Record<string, Result> = {}
  const failures: string[] = []
  const runs = Object.entries(steps).map(async ([name, step]) => {
    try {
      results[name] = await step(stage)
    } catch (error) {
      failures.push(`${name}, ${when}: ${(error as Error).message}`)
    }
  })
  await Promise.all(runs)
  stage.cluster.expectAlive()
  expect(failures.length === 0, failures.join("\n"))
  return results
}

async function isInSync({ admin, cluster }: Stage): Promise<boolean> {
  cluster.expectAlive()
  return (await admin.describeTopics()).every(
    (topic) =>
      topic.error === undefined && topic.partitions.every(({ isr, replicas }) => isr.length === replicas.length),
  )
}

/** Kills the nodes of `killed`, and starts each with the build that `rootOf` names. */
async function restart(stage: Stage, killed: readonly number[], rootOf: (id: number) => string): Promise<void> {
  await Promise.all(killed.map((id) => stage.cluster.kill(id)))
  await Promise.all(killed.map((id) => stage.cluster.start(id, rootOf(id))))
  await waitFor(`all replicas are in sync after the start of the nodes ${killed}`, () => isInSync(stage))
  // A node of one version must also lead nodes of the other.
  await stage.admin.electLeaders()
}

async function upgradeOneByOne(old: Stage, now: Stage, load: Load): Promise<void> {
  for (const upgraded of nodeIds) {
    await restart(now, upgraded === nodeIds[0] ? nodeIds : [upgraded], (id) => (id === upgraded ? now : old).root)
    await load.advance()
  }
  await load.stop()
}

/** No process of the release is left when the current version starts. That includes the source of the mirrors. */
async function upgradeTogether(old: Stage, now: Stage, load: Load): Promise<void> {
  const { cluster } = old
  await load.stop()
  await Promise.all(nodeIds.map((id) => cluster.kill(id)))
  // Without brokers, the client cannot end its open transactions.
  await old.client.close().catch(() => {})
  if (cluster.hasLaterFeatures) await cluster.kill(sourceId).then(() => cluster.startSource(now.root))
  await Promise.all(nodeIds.map((id) => cluster.start(id, now.root)))
  await waitFor("all replicas are in sync after the upgrade", () => isInSync(now))
}

async function upgradeFrom(release: string): Promise<string> {
  const isLast = release === lastRelease
  const root = await buildRelease(release)
  const index = releases.indexOf(release)
  const kinds: Record<string, DataKind> = Object.assign({}, ...newKinds.slice(0, index + 1))
  await using cluster = await UpgradedCluster.create(index)
  const { hasLaterFeatures } = cluster
  await Promise.all(nodeIds.map((id) => cluster.start(id, root)))
  if (hasLaterFeatures) await cluster.startSource(root)
  const old = new Stage(root, await importFrom(root, "dist/client.mjs"), cluster)
  const now = new Stage(checkout, await importFrom(checkout, "dist/client.mjs"), cluster)
  try {
    if (hasLaterFeatures) await old.admin.setUser({ name: rootLogin.username, password: rootLogin.password })
    const verifiers = await runAll(kinds, old, "before the upgrade")
    await using cleanup = new AsyncDisposableStack()
    const load = await startLoads(old, isLast ? rollingLoads : [clientLoad], cleanup)
    await load.advance()
    await (isLast ? upgradeOneByOne : upgradeTogether)(old, now, load)
    const results = await load.expectKept(now)
    await runAll(verifiers, now, "after the upgrade")
    const kept = `${Object.keys(kinds).length} kinds of data and ${results} are kept`
    if (!isLast) return kept
    for (const id of nodeIds) await restart(old, [id], () => root)
    await load.expectKept(old)
    return `${kept}, and the nodes go back`
  } finally {
    await Promise.allSettled([old.client.close(), now.client.close()])
  }
}

export const upgradeChecks: readonly Check[] = releases.map((release) => ({
  name: `upgrade-${shortName(release)}`,
  about: release === lastRelease ? "three nodes, upgraded one by one under load" : "the data of three nodes",
  needsBroker: false,
  run: () => upgradeFrom(release),
}))
