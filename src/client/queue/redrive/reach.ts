/** Finds out who else gets the records that a redrive appends to their own topic. */
import { isNotFound } from "../../cluster/routing.js"
import { isForbidden, type LetterTopic, resultOf } from "./letters.js"

export interface Reach {
  /** The copies name their group. In a compacted topic they must not, because they replace their originals there. */
  readonly isMarked: boolean
}

/** Errors: those of the admin client. */
export async function isCompacted({ admin }: LetterTopic, topic: string): Promise<boolean> {
  const [described] = await admin.describeConfigs([{ type: "topic", name: topic, keys: ["cleanup.policy"] }])
  return !isNotFound(described!.error) && resultOf(described).configs[0]?.value?.includes("compact") === true
}

/** Errors: those of the admin client. */
export async function reachOf(letters: LetterTopic, topic: string): Promise<Reach> {
  const mayBeCompacted = await isCompacted(letters, topic).catch((error: unknown) =>
    isForbidden(error) ? true : Promise.reject(error),
  )
  return { isMarked: !mayBeCompacted }
}

export const reachText = ({ isMarked }: Reach): string =>
  isMarked ? "after newer records with their keys" : "where all groups get them again"
