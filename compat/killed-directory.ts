/** Prepares the data directory of a killed broker for Apache Kafka, or for a check that changes its segments. */
import assert from "node:assert/strict"
import { createNodeEnv } from "../src/core/env/node/index.js"
import { replayJournal } from "../src/broker/storage/journal/replay.js"

/** Does only the first step of a start, so the next broker still has to recover the logs. */
export const replayJournalOf = (directory: string): Promise<void> =>
  replayJournal(createNodeEnv({ level: "warn" }), directory, () => assert.fail(`${directory} has lost its journal`))
