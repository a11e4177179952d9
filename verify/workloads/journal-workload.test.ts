import { journalWorkload } from "./journal-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("journal", journalWorkload, { good: 8, lying: 10 })
