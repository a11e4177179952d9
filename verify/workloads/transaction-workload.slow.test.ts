import { transactionWorkload } from "./transaction-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("transactions", transactionWorkload, { good: 4 })
