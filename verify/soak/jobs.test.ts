import assert from "node:assert/strict"
import { test } from "node:test"
import { turns } from "./jobs.js"

const firstSix = (names: string[], first: number) => turns(names, first).take(6).toArray().join(" ")

test("the simulation has every second turn, and the others follow each other from any place", () => {
  assert.equal(firstSix(["simulation", "a", "b", "c"], 5), "simulation c simulation a simulation b")
})

test("only the selected searches get turns", () => {
  assert.equal(firstSix(["a", "b"], 0), "a b a b a b")
  assert.equal(firstSix(["simulation"], 3), Array(6).fill("simulation").join(" "))
})
