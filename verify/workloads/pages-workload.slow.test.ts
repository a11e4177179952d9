import { pagesWorkload } from "./pages-workload.js"
import { workloadConformance } from "./workload.conformance.js"

workloadConformance("pages", pagesWorkload, { good: 6 })
