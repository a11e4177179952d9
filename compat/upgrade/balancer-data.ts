/** Writes and checks what exists since 2e13f11: a balancer that is turned on while the cluster runs. */
import { expectEqual } from "../work.js"
import { type DataKind, succeeded } from "./stage.js"

const name = "ottla.balancer.enable"

const balancer: DataKind = async (old) => {
  await old.command("config", "set", "broker", `${name}=true`)
  return async (now) => {
    const [broker] = succeeded(await now.admin.describeConfigs([{ type: "broker", name: "1" }]))
    expectEqual(broker!.configs.find((each) => each.name === name)?.value, "true", name)
  }
}

export const balancerData: Readonly<Record<string, DataKind>> = { balancer }
