# deploy/scripts/site.sh builds the site by this file (README.md).
site_name: Pillarbox manual
docs_dir: ../docs
site_dir: ../../build/site
strict: true
use_directory_urls: false # a browser that opens files does not look for index.html
theme:
  name: null
  custom_dir: theme
plugins: []
hooks: # in the order in which they change a page
  - hooks/menu.py
  - hooks/gfm.py
  - hooks/reference.py
  - hooks/links.py
  - hooks/search_index.py
