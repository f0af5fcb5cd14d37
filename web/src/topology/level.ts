// How much of each node a view shows: a card, a dot in a graph, or a cell in the tile of its mesh.

export type Level = 'cards' | 'graph' | 'meshes';

// Up to so many nodes a level is chosen by itself, and up to so many it can be asked for.
export const LEVELS: Record<Level, { name: string; usual: number; most: number }> = {
  cards: { name: 'Cards', usual: 60, most: 200 },
  graph: { name: 'Graph', usual: 1500, most: 2500 },
  meshes: { name: 'Meshes', usual: Infinity, most: Infinity },
};
const GRAPH_MESHES_MAX = 16;

export function isLevel(text: string | null): text is Level {
  return text !== null && Object.hasOwn(LEVELS, text);
}

export function levelFor(nodes: number, meshes: number, asked: string | null): Level {
  if (isLevel(asked) && nodes <= LEVELS[asked].most) return asked;
  if (nodes <= LEVELS.cards.usual) return 'cards';
  return nodes <= LEVELS.graph.usual && meshes <= GRAPH_MESHES_MAX ? 'graph' : 'meshes';
}
