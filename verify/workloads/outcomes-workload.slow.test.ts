import { outcomesWorkload } from "./outcomes-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("outcomes", outcomesWorkload, { good: 6 })
