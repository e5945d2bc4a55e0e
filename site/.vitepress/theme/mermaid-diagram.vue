<script setup>
import { useData } from 'vitepress';
import { onMounted, ref, useId, watch } from 'vue';

const props = defineProps({ source: String });
const { isDark } = useData();
const id = useId();
const svg = ref();

async function draw() {
  const { default: mermaid } = await import('mermaid');
  const theme = isDark.value ? 'dark' : 'neutral';
  mermaid.initialize({ startOnLoad: false, theme });
  svg.value = (await mermaid.render(`diagram-${id}-${theme}`, props.source)).svg;
}

onMounted(draw);
watch(isDark, draw);
</script>

<template>
  <div v-if="svg" class="diagram" v-html="svg" />
  <pre v-else>{{ source }}</pre>
</template>

<style>
.diagram {
  margin: 24px 0;
}

/* Mermaid measures its labels without the theme's paragraph style. */
.vp-doc .diagram p {
  line-height: inherit;
}
</style>
