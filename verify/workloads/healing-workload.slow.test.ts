import { loadBalancer } from "../../src/programs/node/parts/balancer.js"
import { workloads } from "../simulate/seeds.js"
import { workloadConformance } from "./workload.conformance.js"

await loadBalancer()

workloadConformance("healing", workloads.find(({ name }) => name === "healing")!, { good: 3 })
