/**
 * Checks for each release that its data and its client work with the current version.
 *
 * Three nodes of the release get every kind of data, and are killed together under load. Then one after the other is
 * killed and started with the current version, so each of them recovers a directory that the release did not close.
 */
import { runOk } from "../../verify/harness/processes.js"
import { buildRelease, checkout, importFrom, releases, shortName } from "../../verify/promises/releases.js"
import type { Check } from "../check.js"
import { expect } from "../work.js"
import { applicationData } from "./application-data.js"
import { balancerData } from "./balancer-data.js"
import { brokerData } from "./broker-data.js"
import { nodeIds, UpgradedCluster } from "./cluster.js"
import { firstData } from "./first-data.js"
import { jobData } from "./job-data.js"
import { Load } from "./load.js"
import { progressData } from "./progress-data.js"
import { serviceData } from "./service-data.js"
import { type DataKind, rootLogin, Stage, waitFor } from "./stage.js"
import { workerData } from "./worker-data.js"

const buildTimeoutMs = 600_000

/** The kinds of data that each release has added, in the order of `releases`. */
const newKinds = [
  firstData,
  { ...brokerData, ...applicationData },
  serviceData,
  balancerData,
  workerData,
  { ...jobData, ...progressData },
]

export const runner: Parameters<typeof buildRelease>[0] = {
  run: (command, args, options) =>
    runOk(command, args, { timeoutMs: buildTimeoutMs, ...(options as Parameters<typeof runOk>[2]) }),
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

export async function isInSync({ admin, cluster }: Stage): Promise<boolean> {
  cluster.expectAlive()
  return (await admin.describeTopics()).every(
    (topic) =>
      topic.error === undefined && topic.partitions.every(({ isr, replicas }) => isr.length === replicas.length),
  )
}

async function upgradeFrom(release: string): Promise<string> {
  const root = await buildRelease(runner, release)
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
    const load = await Load.start(old)
    await load.advance()
    for (const upgraded of nodeIds) {
      const killed = upgraded === nodeIds[0] ? nodeIds : [upgraded]
      await Promise.all(killed.map((id) => cluster.kill(id)))
      await Promise.all(killed.map((id) => cluster.start(id, id === upgraded ? checkout : root)))
      await waitFor(`all replicas are in sync after the upgrade of node ${upgraded}`, () => isInSync(now))
      // An upgraded node must also lead nodes of the release.
      await now.admin.electLeaders()
      await load.advance()
    }
    const acknowledged = await load.finish(now)
    await runAll(verifiers, now, "after the upgrade")
    return `${Object.keys(kinds).length} kinds of data and ${acknowledged} acknowledged records are kept`
  } finally {
    await Promise.allSettled([old.client.close(), now.client.close()])
  }
}

export const upgradeChecks: readonly Check[] = releases.map((release) => ({
  name: `upgrade-${shortName(release)}`,
  about: "three nodes of a release, upgraded under load",
  needsBroker: false,
  run: () => upgradeFrom(release),
}))
