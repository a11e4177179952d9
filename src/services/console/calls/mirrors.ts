/** Answers the calls for mirrors. */
import * as v from "valibot"
import { allows, readable } from "../../../client/admin/diagnosis/inquirer.js"
import type { MirrorMode, Mirrors } from "../../../client/admin/mirror-types.js"
import { lossOf, rowsOf, statesText } from "../../mirror/loss.js"
import { type Destination, findMirrors } from "../../mirror/modes.js"
import { registryTopic } from "../../mirror/translated/registry.js"
import { mirrorsWithProblems } from "../../mirror/warnings.js"
import type { Handlers, UserClients } from "../handler.js"
import { changedStates, type MirrorCalls, mirrorChanges } from "../shared/mirrors.js"
import { clusterAllows, topicOperations } from "./brokers.js"
import { previewed } from "./previewed.js"
import { nameSchema, refused } from "./requests.js"

/** A change waits for this time until it has taken effect. */
const changeMsMax = 20_000

/** Has only the kinds of mirrors that the user may see, so that a page causes no refusal in the audit log. */
async function destinationOf(clients: UserClients): Promise<Required<Destination>> {
  const modes: MirrorMode[] = []
  if (await clusterAllows(clients, "describe")) modes.push("exact")
  if ((await readable(clients, [{ topic: registryTopic }])).length > 0) modes.push("translated")
  return { admin: clients.admin, client: clients.client, modes }
}

/** Errors: Problem 404; ClientError. */
async function mirrorsWith(clients: UserClients, name: string): Promise<Mirrors> {
  const found = await findMirrors(await destinationOf(clients), name)
  if (found === undefined) throw refused(404, `there is no mirror ${name} that you may see`)
  return found
}

export const mirrorHandlers: Handlers<MirrorCalls> = {
  "mirrors.list": {
    kind: "read",
    input: v.strictObject({}),
    async run(clients) {
      const destination = await destinationOf(clients)
      const gaps: string[] = []
      if (!(await clients.admin.mirrors.isSupported())) gaps.push("These brokers can have only translated mirrors.")
      else if (!destination.modes.includes("exact")) gaps.push("Exact mirrors need Describe on the cluster.")
      if (clients.hasSecurity && !destination.modes.includes("translated"))
        gaps.push(`There are no translated mirrors, or you may not read the topic ${registryTopic}.`)
      return { rows: await mirrorsWithProblems(destination), gaps }
    },
  },
  "mirrors.describe": {
    kind: "read",
    input: v.strictObject({ name: nameSchema }),
    async run(clients, { name }) {
      const mirror = await (await mirrorsWith(clients, name)).describe(name)
      const { mirroredTopics, ...rest } = mirror
      const { partitions: copied, ...loss } = lossOf(mirror)
      const mayChange =
        mirror.mode === "exact"
          ? await clusterAllows(clients, "alter")
          : allows(await topicOperations(clients, registryTopic), "write")
      return { ...rest, partitions: rowsOf(mirroredTopics), loss: copied.length > 0 ? loss : null, mayChange }
    },
  },
  ...previewed("mirrors.change", {
    input: v.strictObject({ name: nameSchema, change: v.picklist(mirrorChanges) }),
    async preview(clients, { name, change }) {
      const { mirroredTopics } = await (await mirrorsWith(clients, name)).describe(name)
      const rows = rowsOf(mirroredTopics).filter(({ state }) => state === changedStates[change])
      const state = [...new Set(rows.map(({ topic }) => topic))].sort()
      return { state, obstacle: rows.length === 0 ? `No partition is ${changedStates[change]}.` : undefined }
    },
    async apply(clients, { name, change }) {
      const mirrors = await mirrorsWith(clients, name)
      return statesText((await mirrors[change](name, { timeout: changeMsMax })).partitionsByState)
    },
  }),
}
