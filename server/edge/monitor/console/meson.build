# ../embed.py puts these files into quoitd.
console_files = files(
  'charts.js', 'cursor.js', 'dom.js', 'feed.js', 'heat.js', 'hot.js', 'icon.svg', 'index.html',
  'job.js', 'limits.js', 'main.js', 'nodes.js', 'page.css', 'paint.js', 'parts.js', 'pictures.css',
  'placement.js', 'regions.js', 'ring.js', 'session.js', 'slow.js', 'strips.js', 'theme.css',
  'timeline.js', 'todo.js', 'verdict.js', 'words.js',
)
