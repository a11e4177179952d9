/** Lists the checks of share groups. */
import type { Check } from "../check.js"
import { Skip } from "../work.js"
import { shareAnswers } from "./answers.js"
import { clientChecks } from "./clients.js"
import { dataDirectoryChecks } from "./data-directory.js"
import { killUnderLoad } from "./kills.js"
import { shareLetters } from "./letters.js"
import { lettersDirectory } from "./letters-directory.js"

const killCheck = (name: string, nodes: number, kills: number, hasLetters = false): Check => ({
  name,
  about: `workers of a queue while ${nodes === 1 ? "the broker is" : "brokers of a cluster are"} killed`,
  needsBroker: false,
  async run({ against }) {
    if (against === "kafka") throw new Skip("Apache Kafka forgets the deliveries that are in flight")
    const { deliveries, gapsMs, letters } = await killUnderLoad(nodes, kills, undefined, hasLetters)
    const stored = hasLetters ? `, ${letters}` : ""
    const gaps = gapsMs.length === 0 ? "" : `; no acknowledgements for ${gapsMs.map(Math.round).join(", ")} ms`
    return `${kills} kills, ${deliveries} deliveries${stored}${gaps}`
  },
})

export const shareChecks: readonly Check[] = [
  shareAnswers,
  ...dataDirectoryChecks,
  ...clientChecks,
  shareLetters,
  lettersDirectory,
  killCheck("share-kills", 1, 2),
  killCheck("share-kills-cluster", 3, 30),
  killCheck("share-kills-letters", 3, 4, true),
]
