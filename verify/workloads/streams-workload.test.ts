import { streamsWorkload } from "./streams-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("streams", streamsWorkload, { good: 4 })
