import { test } from "node:test"
import { countOverPause, pauses } from "./fixtures/paused-window.js"

for (const [days, options] of pauses)
  test(`a window behind a repartition topic counts each record once after ${days} stopped days`, () =>
    countOverPause("stopped", days, options))
