// Which nodes of the graph are named: all where there is room, and otherwise the worst, and the one that is pointed at.

import { fullLabel, inMesh } from '../../core/format';
import { HEALTH, healthOf, healthRank, isCalm, isUntroubled } from '../looks';
import { toScreen } from './camera';
import { placeLabels, type Disc, type LabelWish, type PlacedLabel } from './labels';
import { REACH, type Lane, type Place } from './layout';
import type { Picture } from './paint';

const NAMED_SPACING = 84; // Nodes of a grid that stand closer are crowded.
const CROWDED_NAMES_MAX = 30;
const TITLE = { width: 130, height: 24 }; // CSS pixels, at any zoom.

export function namesOf(picture: Picture, radius: number, widthOf: (text: string) => number): PlacedLabel[] {
  const { store, camera, size, plan, shown, hovered, selected } = picture;
  const lanes = new Map(plan.lanes.map((lane) => [lane.mesh, lane]));
  const obstacles: Disc[] = [];
  const wishes: (LabelWish & { rank: number; crowded: boolean })[] = [];
  for (const [id, place] of plan.places) {
    const node = store.nodes.get(id);
    const lane = node && lanes.get(node.mesh);
    const { x, y } = toScreen(camera, size, place);
    if (!node || !lane || x < -20 || y < -20 || x > size.width + 20 || y > size.height + 20) continue;
    const health = healthOf(node);
    const must = id === hovered || id === selected;
    const crowded = !lane.ring && lane.spacing * camera.k < NAMED_SPACING;
    if (crowded && isCalm(health) && !must) continue; // A name may cover it.
    obstacles.push({ x, y, radius: radius * REACH });
    if (!must && !shown(node)) continue;
    const text =
      inMesh(fullLabel(node), node.mesh) + (isUntroubled(health) || crowded ? '' : ` · ${HEALTH[health].words}`);
    const x0 = toScreen(camera, size, lane).x;
    const within = { x0, x1: x0 + lane.width * camera.k };
    wishes.push({
      id,
      text,
      x,
      y,
      radius,
      width: 0,
      side: sideOf(place, lane),
      must,
      within,
      rank: healthRank(node),
      crowded,
    });
  }
  const wanted = wishes
    .sort((a, b) => a.rank - b.rank)
    .filter((wish, i) => wish.must || !wish.crowded || i < CROWDED_NAMES_MAX)
    .map((wish) => ({ ...wish, width: widthOf(wish.text) }));
  const titles = plan.lanes.map((lane) => {
    const { x, y } = toScreen(camera, size, lane);
    return { x0: x, x1: x + TITLE.width, y0: y, y1: y + TITLE.height };
  });
  return placeLabels(wanted, obstacles, size.width, size.height, titles);
}

function sideOf(place: Place, lane: Lane): LabelWish['side'] {
  if (!lane.ring) return 'below';
  const dx = place.x - lane.centre.x;
  const dy = place.y - lane.centre.y;
  if (Math.abs(dx) < Math.abs(dy) * 0.3) return dy < 0 ? 'above' : 'below';
  return dx < 0 ? 'left' : 'right';
}
