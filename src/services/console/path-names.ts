// Names as segments of a path. Both sides share this file, so it imports nothing.
//
// A URL drops the segments `.` and `..`, even if they are percent-encoded. So these two names get
// a tilde in front, as do the names that would look the same then.

export function escapeDots(name: string): string {
  return /^~*\.\.?$/.test(name) ? `~${name}` : name
}

export function unescapeDots(segment: string): string {
  return /^~+\.\.?$/.test(segment) ? segment.slice(1) : segment
}
