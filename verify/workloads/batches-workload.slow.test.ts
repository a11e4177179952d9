import { batchesWorkload } from "./batches-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("batches", batchesWorkload, { good: 8 })
