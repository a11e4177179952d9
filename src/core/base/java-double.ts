/** Prints a number as `Double.toString` of Java 19 and later does: 1.0, 1.5E10. */

export function doubleText(value: number): string {
  if (!Number.isFinite(value)) return String(value)
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0"
  if (Math.abs(value) >= 1e-3 && Math.abs(value) < 1e7) return Number.isInteger(value) ? `${value}.0` : `${value}`
  const shortest = value.toExponential()
  return (shortest.includes(".") ? shortest : value.toExponential(1)).replace(/e\+?/, "E")
}
