/** Refuses a store whose entries were written for other windows, or for another kind of store. */
import { StreamsError } from "../errors.js"
import type { EarlierRun } from "./earlier-run.js"
import type { Place } from "./places.js"
import type { Format } from "./stored-codec.js"

/** Returns the records for the topic of formats. Errors: StreamsError; those of the client. */
export async function checkedShapes(
  run: EarlierRun,
  places: readonly Place[],
  recorded: ReadonlyMap<string, Format>,
): Promise<Map<string, Format>> {
  const shapes = new Map<string, Format>()
  for (const { kind, topic, title, shape } of places) {
    if (kind !== "changelog" || shape === undefined) continue
    const key = `${topic} shape`
    const earlier = recorded.get(key)?.bytes ?? shape
    if (earlier !== shape && (await run.contentOf(topic)).isFilled)
      throw new StreamsError(
        "INCOMPATIBLE_STATE",
        `${title} was written as "${earlier}", and cannot continue as "${shape}". ` +
          "Give it a new name and list the old one in removedStores. " +
          `To process all records again, run: ottla streams reset ${run.settings.applicationId}`,
      )
    shapes.set(key, { bytes: shape, declared: shape })
  }
  return shapes
}
