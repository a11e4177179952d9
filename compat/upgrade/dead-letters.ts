/**
 * Checks Kafka's dead letters during a rolling upgrade from the last release without them, and on the way back.
 *
 * The setting of the group is refused while a broker of the release is left. The release starts with it stored.
 */
import { buildRelease, checkout, importFrom, releases } from "../../verify/promises/releases.js"
import type { Check } from "../check.js"
import { alter, createTopics, expectLetters, groupSettings, jobs, letterTopic } from "../share/letter-steps.js"
import { rejectJob, topicSettings } from "../share/letter-steps.js"
import { expect, expectEqual } from "../work.js"
import { isInSync, runner } from "./checks.js"
import { nodeIds, UpgradedCluster } from "./cluster.js"
import { Stage, waitFor } from "./stage.js"

const releaseIndex = releases.findIndex((release) => release.startsWith("8227850"))

async function upgradeAndReturn(): Promise<string> {
  const root = await buildRelease(runner, releases[releaseIndex]!)
  await using cluster = await UpgradedCluster.create(releaseIndex)
  await Promise.all(nodeIds.map((id) => cluster.start(id, root)))
  const now = new Stage(checkout, await importFrom(checkout, "dist/client.mjs"), cluster)
  const { admin, client } = now
  const replace = async (id: number, version: string): Promise<void> => {
    await cluster.kill(id)
    await cluster.start(id, version)
    await waitFor(`all replicas are in sync with node ${id}`, () => isInSync(now))
  }
  try {
    await createTopics(admin, {})
    await rejectJob(client, cluster.bootstrap, "before")
    for (const id of nodeIds) {
      const isLast = id === nodeIds.at(-1)
      // After that, an upgraded node is the controller.
      if (isLast) await replace(id, root)
      const refusal = await alter(admin, "group", jobs, groupSettings)
      expect(refusal !== undefined, `the setting is accepted while node ${id} has the release`)
      expect(!isLast || refusal.includes(`broker ${id} has an earlier version`), `the refusal: ${refusal}`)
      await replace(id, checkout)
    }
    expectEqual(await alter(admin, "topic", letterTopic, topicSettings), undefined, "the refusal for the topic")
    expectEqual(
      await alter(admin, "broker", "", { "errors.deadletterqueue.topic.name.prefix": "d" }),
      undefined,
      "the refusal for brokers",
    )
    expectEqual(await alter(admin, "group", jobs, groupSettings), undefined, "the refusal after the upgrade")
    await rejectJob(client, cluster.bootstrap, "upgraded")
    await expectLetters(client, ["upgraded"])
    for (const id of nodeIds) await replace(id, root)
    await rejectJob(client, cluster.bootstrap, "returned")
    await expectLetters(client, ["upgraded"])
    await now.expectValues(jobs, ["before", "upgraded", "returned"])
    const removed = Object.fromEntries(Object.keys(groupSettings).map((name) => [name, null]))
    expectEqual(await alter(admin, "group", jobs, removed), undefined, "the refusal of the removal")
    return "the setting is refused until the last node is upgraded, and the release starts with it"
  } finally {
    await client.close()
  }
}

export const upgradedLetters: Check = {
  name: "upgrade-dead-letters",
  about: "the settings of KIP-1191 in a rolling upgrade from 0.5, and on the way back",
  needsBroker: false,
  run: upgradeAndReturn,
}
