/** Lists the functions of SQL for angles, logarithms and distances. */
import { badInput, outOfRange } from "../no-result.js"
import { types } from "../types.js"
import { type Functions, scalar, type ScalarFunction } from "./scalar.js"

const unbounded = (parameters: string, run: ScalarFunction["run"]): ScalarFunction => ({
  ...scalar(parameters, types.double, run),
  keepsNaN: true,
})

const ofDoubles = (parameters: string, run: (...args: number[]) => number): ScalarFunction =>
  unbounded(parameters, (...args: number[]) => {
    const result = run(...args)
    return Number.isFinite(result) || !args.every(Number.isFinite) ? result : badInput(outOfRange, result)
  })

const radians = (degrees: number): number => degrees * (Math.PI / 180)

function earthRadius(unit: string): number {
  if (/^(km|kilomet(er|re)s?)$/i.test(unit)) return 6371
  if (/^(mi|miles?)$/i.test(unit)) return 3959
  throw new Error("expected the unit 'KM' or 'MI'")
}

/** The haversine formula. */
function distance(lat1: number, lon1: number, lat2: number, lon2: number, unit?: string | null): number {
  const radius = earthRadius(unit ?? "KM")
  if (Math.max(Math.abs(lat1), Math.abs(lat2)) > 90 || Math.max(Math.abs(lon1), Math.abs(lon2)) > 180)
    badInput("a latitude or a longitude is out of range")
  const haversine = (degrees: number): number => Math.sin(radians(degrees) / 2) ** 2
  const sum = haversine(lat2 - lat1) + haversine(lon2 - lon1) * Math.cos(radians(lat1)) * Math.cos(radians(lat2))
  return 2 * radius * Math.asin(Math.sqrt(Math.min(1, sum)))
}

const logarithm = (base: number, value: number): number =>
  base <= 0 || base === 1 ? Number.NaN : Math.log(value) / Math.log(base)

const ofMath = ["sin", "cos", "tan", "asin", "acos", "atan", "tanh", "cbrt"] as const

export const mathFunctions: Functions = {
  ...Object.fromEntries(ofMath.map((name) => [name.toUpperCase(), ofDoubles("n", Math[name])])),
  ATAN2: ofDoubles("nn", Math.atan2),
  // As in PostgreSQL, these three can be infinite.
  SINH: unbounded("n", Math.sinh),
  COSH: unbounded("n", Math.cosh),
  COT: unbounded("n", (angle: number) => 1 / Math.tan(angle)),
  DEGREES: ofDoubles("n", (angle: number) => angle * (180 / Math.PI)),
  RADIANS: ofDoubles("n", radians),
  PI: ofDoubles("", () => Math.PI),
  LOG: ofDoubles("n?n", (one: number, other?: number) => (other === undefined ? Math.log(one) : logarithm(one, other))),
  GEO_DISTANCE: scalar("nnnn?S", types.double, distance, 4),
}
