// Where cards stand: a lane for each mesh, and in it two columns with the links between them.
//
// 1. Cards do not overlap, and no link passes behind one. Links of the overlay stay in the gutter between the columns.
//    Those between meshes leave at the outer edges, and go around along the borders of the lanes.
// 2. Lanes stand side by side as long as their cards keep CARD_WIDTH_MIN.
//
// Units are CSS pixels.

import type { Place } from '../graph/layout';

export const FULL_NODES_MAX = 30; // More get cards of one line.
const CARD_WIDTH_MIN = 156;
const CARD_WIDTH_MAX = 210;
const GUTTER_MIN = 60;
const GUTTER_LEAST = 28; // On a phone.
const LANE_WIDTH_MAX = 760;
const PAD = 12;
const GAP = 12;
const TITLE = 36;
const TRACKS = 3; // Side by side, for links between meshes.

export interface Box extends Place {
  width: number;
  height: number;
}

export interface CardPlace extends Box {
  left: boolean; // Of the two columns.
  index: number; // Within its lane.
  lane: Box;
}

export interface CardLayout {
  height: number;
  full: boolean;
  lanes: (Box & { mesh: string })[];
  cards: Map<string, CardPlace>;
}

export function cardLayout(meshes: { mesh: string; ids: string[] }[], width: number): CardLayout {
  const full = meshes.reduce((sum, { ids }) => sum + ids.length, 0) <= FULL_NODES_MAX;
  const [height, step] = full ? [106, 113] : [32, 37];
  const fitting = Math.floor((width + GAP) / (2 * (CARD_WIDTH_MIN + PAD) + GUTTER_MIN + GAP));
  const across = Math.max(1, Math.min(meshes.length, fitting));
  const laneWidth = Math.min(LANE_WIDTH_MAX, (width - GAP * (across - 1)) / across);
  const room = laneWidth - 2 * PAD;
  const cardWidth = Math.min(CARD_WIDTH_MAX, Math.max(room * 0.37, CARD_WIDTH_MIN), (room - GUTTER_LEAST) / 2);
  const out: CardLayout = { height: 0, full, lanes: [], cards: new Map() };
  for (let first = 0; first < meshes.length; first += across) {
    const row = meshes.slice(first, first + across);
    const tall = TITLE + step * Math.ceil(Math.max(1, ...row.map(({ ids }) => ids.length)) / 2) + 4;
    row.forEach(({ mesh, ids }, column) => {
      const lane = { mesh, x: column * (laneWidth + GAP), y: out.height + GAP, width: laneWidth, height: tall };
      const half = Math.ceil(ids.length / 2);
      out.lanes.push(lane);
      ids.forEach((id, i) => {
        const left = i < half;
        const x = left ? lane.x + PAD : lane.x + laneWidth - PAD - cardWidth;
        out.cards.set(id, { x, y: lane.y + TITLE + (i % half) * step, width: cardWidth, height, left, index: i, lane });
      });
    });
    out.height += tall + GAP;
  }
  return out;
}

// Where its links of the overlay end.
export function portOf(card: CardPlace): Place {
  return { x: card.left ? card.x + card.width : card.x, y: card.y + card.height / 2 };
}

// The four points of a cubic curve within the gutter. Within one column, a longer link swings further out.
export function curveOf(one: CardPlace, other: CardPlace): [Place, Place, Place, Place] {
  const [a, b] = [portOf(one), portOf(other)];
  const gutter = one.lane.width - 2 * (PAD + one.width);
  const reach = one.left === other.left ? 0.2 + (0.6 * Math.abs(a.y - b.y)) / one.lane.height : 0.5;
  const out = (card: CardPlace, port: Place): Place => ({
    x: port.x + (card.left ? 1 : -1) * reach * gutter,
    y: port.y,
  });
  return [a, out(one, a), out(other, b), b];
}

// The corners of a link between two lanes. Those of one sender share a track.
export function routeOf(from: CardPlace, to: CardPlace): Place[] {
  const shift = ((from.index % TRACKS) - 1) * 2.5;
  const exit = (card: CardPlace, rise: number): [Place, Place] => {
    const [x, y] = [card.left ? card.x : card.x + card.width, card.y + card.height / 2 + rise];
    return [
      { x, y },
      { x: x + (card.left ? -1 : 1) * (PAD / 2 + 1.5 + shift), y },
    ];
  };
  const [[start, first], [end, last]] = [exit(from, -5), exit(to, 5)];
  if (Math.abs(first.x - last.x) < 2 * PAD + GAP) return [start, first, { x: first.x, y: end.y }, end];
  const y = Math.max(from.lane.y, to.lane.y) - GAP / 2 + shift;
  return [start, first, { x: first.x, y }, { x: last.x, y }, last, end];
}
