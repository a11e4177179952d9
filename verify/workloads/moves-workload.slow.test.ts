import { loadBalancer } from "../../src/programs/node/parts/balancer.js"
import { workloads } from "../simulate/seeds.js"
import { workloadConformance } from "./workload.conformance.js"

await loadBalancer()

workloadConformance("moves", workloads.find(({ name }) => name === "moves")!, { good: 3 })
