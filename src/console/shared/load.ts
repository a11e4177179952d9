/** Defines the calls for the charts. */
import type { Call, Nothing } from "./calls.js"

export interface TopicRates {
  readonly topic: string
  readonly recordsInPerS: number | null
  readonly bytesInPerS: number | null
  readonly bytesOutPerS: number | null
}

export interface LoadCalls {
  /** The rates between the last two samples. */
  "load.topicRates": Call<Nothing, readonly TopicRates[]>
}
