"""Tables: the files, their catalogue, and the capture of one person's rows."""
