/** Checks the records of the batches that a broker puts into a `Ring`. This is the program of a worker thread. */
import { parentPort, workerData } from "node:worker_threads"
import { maxTimestampIfValid } from "../../../core/protocol/batch-validator.js"
import { finished, Ring, ringBytes, submitted } from "./ring.js"

const ring = new Ring(workerData as SharedArrayBuffer)
/** The codecs read shared memory slowly. */
const own = Buffer.allocUnsafeSlow(ringBytes)

parentPort!.postMessage("ready")
for (let count = 0; ; count = (count + 1) | 0) {
  // The notification for the previous batch can arrive after its check.
  while (Atomics.load(ring.counts, submitted) === count) Atomics.wait(ring.counts, submitted, count)
  ring.work(count, (batch, rules) => maxTimestampIfValid(own.subarray(0, batch.copy(own)), rules))
  Atomics.add(ring.counts, finished, 1)
  Atomics.notify(ring.counts, finished)
}
