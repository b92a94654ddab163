// A made-up city, in metres from its north-west corner.
export const BLOCK = 100
export const COLUMNS = 12
export const ROWS = 8

export const PLACES = [
  { name: 'Station', x: 200, y: 100 },
  { name: 'Hospital', x: 1000, y: 100 },
  { name: 'Market', x: 500, y: 300 },
  { name: 'University', x: 100, y: 700 },
  { name: 'Harbour', x: 1100, y: 500 },
  { name: 'Stadium', x: 800, y: 700 },
]

/** Blocks, by column and row. */
export const PARKS = ['3,1', '3,2', '2,2', '8,2', '9,2', '1,5', '6,6', '6,7', '10,7', '6,0']
export const RIVER = 'M-60 390 C180 330 300 560 520 520 S860 330 1020 400 S1200 450 1270 430'
